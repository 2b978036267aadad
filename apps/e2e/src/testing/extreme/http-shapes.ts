/** Extreme requests to the v2 and JSON APIs. See shapes.ts. */
import { V2Service } from '@conclave/wire';
import { keyAt, times, v2 } from './shape-data.js';
import { type Shape, type Step, orRejected, shape } from './shape.js';

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const fillV2: Step = (t, n) => t.each(n, (i) => v2(t, 'PUT', { path: `/d/${i}`, val: 'v' }));

export const HTTP: Shape[] = [
  shape('v2-escaped-value', 300_000, null, async (t, n) => {
    const text = times(n, () => t.random.pick(['<', '"', ' ', '\n', 'é', 'a'])).join('');
    const body = `value=${encodeURIComponent(text)}`;
    for (const status of [201, 200]) {
      await t.http({ method: 'PUT', path: '/v2/keys/k', headers: FORM, body }, status);
    }
    await t.http({ method: 'GET', path: '/v2/keys/k' });
  }),
  shape(
    'v2-failed-compares',
    100_000,
    (t, n) => v2(t, 'PUT', { path: '/k', val: 'v'.repeat(n) }),
    (t) => t.each(50, () => orRejected(/error 101/, v2(t, 'PUT', { path: '/k', prevValue: 'w' }))),
  ),
  shape('v2-many-large-values', 10, null, async (t, n) => {
    const val = t.bytes(250_000).toString('hex');
    for (let i = 0; i < n; i++) await v2(t, 'POST', { path: '/d', val });
    await t.http({ method: 'GET', path: '/v2/keys/d' });
  }),
  shape('v2-deep-path', 500, null, (t, n) =>
    orRejected(/v2 error 210/, v2(t, 'PUT', { path: `/${'d'.repeat(n)}`.repeat(256) })),
  ),
  shape('v2-large-directory', 5_000, fillV2, async (t) => {
    await t.http({ method: 'GET', path: '/v2/keys/?recursive=true&sorted=true&quorum=true' });
    await t.http({ method: 'DELETE', path: '/v2/keys/d?recursive=true' });
  }),
  shape('v2-large-listings', 100, null, async (t, n) => {
    const path = `/${'d'.repeat(15_000)}`;
    await t.each(n, () => v2(t, 'POST', { path }));
    await Promise.all(times(8, () => t.http({ method: 'GET', path: `/v2/keys${path}` })));
  }),
  shape('v2-many-waits', 1_000, fillV2, async (t, n) => {
    const wait = async (i: number): Promise<() => Promise<void>> => {
      let responses = 0;
      const stream = t.stream(V2Service.wait, () => responses++);
      stream.send({ method: 'GET', path: `/d/${i}`, wait: true });
      await stream.until(() => responses === 1);
      return () => stream.until(() => responses === 2);
    };
    const waits = await Promise.all(t.shuffled(n).map(wait));
    await v2(t, 'DELETE', { path: '/d', recursive: true });
    for (const notified of waits) await notified();
  }),
  shape('json-large-value', 1_000_000, null, async (t, n) => {
    // Some JSON encoders escape every slash.
    const value = t.bytes(n).toString('base64').replaceAll('/', '\\/');
    await t.http({ path: '/v3/kv/put', body: `{"key":"aw==","value":"${value}"}` });
    await t.http({ path: '/v3/kv/range', body: '{"key":"aw=="}' });
  }),
  shape('json-wide-txn', 5_000, null, async (t, n) => {
    const success = t
      .shuffled(n)
      .map((i) => ({ requestPut: { key: keyAt(i).toString('base64') } }));
    await t.http({ path: '/v3/kv/txn', body: JSON.stringify({ success }) });
    await t.http({ path: '/v3/kv/range', body: '{"key":"AA==","range_end":"AA=="}' });
  }),
  shape('json-deep-txn', 50, null, (t, n) => {
    const level = `{"success":[${'{"request_range":{"key":"aw=="}},'.repeat(20)}{"request_txn":`;
    return t.http({ path: '/v3/kv/txn', body: `${level.repeat(n)}{}${'}]}'.repeat(n)}` });
  }),
];

import { QuotaLimits, QuotaPriority, QuotaSetRequest } from '@conclave/wire';
import { formOf, requestOf } from './quota-form.js';

const prefix = Uint8Array.of(0xff);
const before = QuotaLimits.create({ prefix, maxKeys: 5, priority: QuotaPriority.LOW });

test.each([0, 100, 1_000_000, 4 * 1024 ** 2])(
  'an unedited limit of %d bytes is not sent',
  (maxBytes) => {
    const limits = { ...before, maxBytes };
    expect(requestOf(limits, formOf(limits))).toEqual(QuotaSetRequest.create({ prefix }));
  },
);

test('sets edited fields and clears emptied ones', () => {
  const form = { bytes: ' 1.5 KiB', keys: '', rate: '7', priority: QuotaPriority.INHERIT };
  const changes = { maxBytes: 1_536, clearMaxKeys: true, writesPerSecond: 7, clearPriority: true };
  expect(requestOf(before, form)).toEqual(QuotaSetRequest.create({ prefix, ...changes }));
});

test.each([
  ['500 MB', 500_000_000],
  ['1.1kB', 1_100],
  ['500 MiB', 524_288_000],
])('reads the size %s', (bytes, maxBytes) => {
  expect(requestOf(before, { ...formOf(before), bytes })).toMatchObject({ maxBytes });
});

test.each([{ bytes: '4 M' }, { bytes: '0' }, { keys: '-1' }, { rate: '1.5' }])(
  'rejects %j',
  (edit) => {
    expect(requestOf(before, { ...formOf(before), ...edit })).toContain('must be');
  },
);

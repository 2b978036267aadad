/** After a password change, only clients with the new password receive events, on a member and a gateway. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { AuthService, KvService } from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { TestProcess, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-password-'));
const secret = join(directory, 'secret');
const key = encodeUtf8('k');
const BASIC = { authorization: `Basic ${btoa('ann:old')}` };
let cluster: TestCluster;
const clients: { close(): unknown }[] = [];

afterEach(async () => {
  await Promise.all(clients.splice(0).map(async (client) => client.close()));
  await cluster?.stop();
});
afterAll(() => rmSync(directory, { recursive: true }));

interface Stream {
  text: string;
  isEnded: boolean;
}

function rawWatch(url: string, token: string): Stream {
  const [client, stream] = [new RawClient(url), { text: '', isEnded: false }];
  clients.push(client);
  const watch = client.watch(
    {
      response: ({ events }) => {
        for (const { kv } of events) stream.text += decodeUtf8(kv!.value);
      },
      end: () => void (stream.isEnded = true),
    },
    { token },
  );
  watch.create({ key, startRevision: 1 });
  return stream;
}

function eventStream(url: string): Stream {
  const stream = { text: '', isEnded: false };
  const write = (chunk: Uint8Array): void => void (stream.text += decodeUtf8(chunk));
  void fetch(`${url}/api/events?key=k`, { headers: BASIC })
    .then(({ body }) => body?.pipeTo(new WritableStream({ write })))
    .catch(() => undefined)
    .finally(() => (stream.isEnded = true));
  return stream;
}

test.each([
  ['simple tokens', 'simple'],
  ['JWTs', `jwt,sign-method=HS256,priv-key=${secret}`],
])('with %s', async (_, tokens) => {
  writeFileSync(secret, 'x'.repeat(32));
  const flags = [`--auth-token=${tokens}`, `--root-password-file=${secret}`, '--bcrypt-cost=4'];
  cluster = await TestCluster.start({ members: 1, gateways: 1, flags });
  const urls = [...cluster.members, ...cluster.gateways].map(({ clientUrl }) => clientUrl);
  const root = new Client({ endpoints: urls, user: { name: 'root', password: 'x'.repeat(32) } });
  clients.push(root);
  const put = (value: string) => root.request(KvService.put, { key, value: encodeUtf8(value) });
  const ann = { name: 'ann', password: 'old' };
  await root.request(AuthService.userAdd, ann);
  await root.request(AuthService.userGrantRole, { user: 'ann', role: 'root' });
  await put('first');
  const { token } = await root.request(AuthService.authenticate, ann);

  // A gateway shares the equal watches.
  const streams = [...urls, ...urls].flatMap((url) => [rawWatch(url, token), eventStream(url)]);
  const resumed = urls.map((url) => new Client({ endpoints: [url], user: () => ann }));
  clients.push(...resumed);
  const watches = resumed.map((client) => client.watch('k'));
  await Promise.all(watches.map((watch) => watch.started));
  await until('all receive the value', () => streams.every(({ text }) => text.includes('first')));
  const polls = await Promise.all(
    urls.map(async (url) => {
      const { headers } = await fetch(`${url}/api/keys/k`, { headers: BASIC });
      const unchanged = { ...BASIC, 'if-none-match': headers.get('etag')! };
      return { response: fetch(`${url}/api/keys/k?wait=60`, { headers: unchanged }) };
    }),
  );

  ann.password = 'new';
  await root.request(AuthService.userChangePassword, ann);
  await put('second');
  for (const watch of watches)
    expect((await watch[Symbol.asyncIterator]().next()).done).toBe(false);
  await until('all end', () => streams.every((one) => one.isEnded || one.text.includes('second')));
  expect(streams.filter(({ text }) => text.includes('second'))).toEqual([]);
  for (const { response } of polls) expect([401, 503]).toContain((await response).status);
  for (const url of urls)
    expect((await fetch(`${url}/api/keys/k`, { headers: BASIC })).status).toBe(401);
});

test('etcdctl resumes its watch if its password is still valid', async () => {
  writeFileSync(secret, 'same');
  const flags = [`--root-password-file=${secret}`, '--bcrypt-cost=4'];
  cluster = await TestCluster.start({ members: 1, gateways: 1, flags });
  const urls = [...cluster.members, ...cluster.gateways].map(({ clientUrl }) => clientUrl);
  const login = '--user=root:same';
  const asRoot = (line: string, input = '') =>
    etcdctl(urls[0]!, [login, ...line.split(' ')], input);
  await asRoot('put k first');
  const watches = urls.map((url) => {
    const args = [`--endpoints=${url}`, login, '--dial-timeout=10s', 'watch', 'k', '--rev=1'];
    return new TestProcess('etcdctl', args, { ETCDCTL_API: '3' });
  });
  clients.push(...watches.map((watch) => ({ close: () => watch.stop() })));
  await until('both watch', () => watches.every(({ output }) => output.includes('first')));
  // The new hash has another salt, so it counts as a change.
  expect(await asRoot('user passwd root --interactive=false', 'same\n')).toMatchObject({ code: 0 });
  await asRoot('put k second');
  await until('both resume', () => watches.every(({ output }) => output.includes('second')));
});

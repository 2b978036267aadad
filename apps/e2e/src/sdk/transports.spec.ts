/**
 * Runs the packed client in Node.js and in a browser, over gRPC and WebSocket, on members and
 * through gateways. A watch must deliver each event once while its gateways are killed.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { Browser } from '../testing/console/browser.js';
import { type GatewaySlot, TestCluster } from '../testing/cluster/cluster.js';
import { run, tool, until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

/** The part of the package that the test uses, both in Node.js and in the page. */
interface Sdk {
  Client: new (options: { endpoints: string[] }) => {
    kv: {
      put(key: string, value: string): Promise<{ revision: number }>;
      get(key: string): Promise<{ text(): string } | null>;
      count(range: object): Promise<number>;
    };
    watch(
      range: object,
      options: object,
    ): AsyncIterable<{ entry: { key: string; text(): string }; revision: number }> & {
      started: Promise<number>;
      close(): void;
    };
    close(): void;
  };
  prefix(key: string): object;
}

let cluster: TestCluster;
let folder: string;
let sdk: Sdk;
let pages: Server;
let page: string;
let sharedBrowser: Browser | undefined;
const clients: { close(): void }[] = [];

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'conclave-client-'));
  execFileSync(process.execPath, [...tool('build/client-package.ts'), '--out', folder]);
  sdk = require(join(folder, 'cjs/index.js')) as Sdk;
  const files: Record<string, [type: string, text: string]> = {
    '/': ['text/html', '<!doctype html><link rel="icon" href="data:,"><title>a page</title>'],
    '/client.js': ['text/javascript', readFileSync(join(folder, 'esm/browser.js'), 'utf8')],
  };
  pages = createServer((request, response) => {
    const [type, text] = files[request.url ?? ''] ?? ['text/plain', ''];
    response.writeHead(text === '' ? 404 : 200, { 'content-type': type }).end(text);
  });
  await new Promise<void>((done) => pages.listen(0, '127.0.0.1', done));
  const origin = `http://127.0.0.1:${(pages.address() as AddressInfo).port}`;
  page = `${origin}/`;
  const env = { ETCD_CORS: origin, CONCLAVE_GATEWAY_CORS: origin };
  cluster = await TestCluster.start({ members: 1, gateways: 2, env });
});

afterEach(() => {
  for (const client of clients.splice(0)) client.close();
});

afterAll(async () => {
  await sharedBrowser?.close();
  pages?.closeAllConnections();
  pages?.close();
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

const asSocket = (url: string): string => url.replace('http:', 'ws:');
const memberUrl = (): string => cluster.members[0]?.clientUrl ?? '';
const gatewayUrls = (): string[] => cluster.gateways.map(({ clientUrl }) => clientUrl);

/** Runs in Node.js and, from its source text, in the page. */
async function writeAndRead(from: Sdk, endpoints: string[], at: string): Promise<unknown[]> {
  const client = new from.Client({ endpoints });
  const text = 'ä'.repeat(100_000);
  await client.kv.put(`${at}/large`, text);
  await Promise.all(Array.from({ length: 200 }, (_, i) => client.kv.put(`${at}/${i}`, `${i}`)));
  const same = (await client.kv.get(`${at}/large`))?.text() === text;
  const refused = await client.kv.put('', '').catch((error: Error) => error.message);
  const count = await client.kv.count(from.prefix(`${at}/`));
  client.close();
  return [same, count, refused];
}
const RIGHT = [true, 201, 'etcdserver: key is not provided'];

test.each([
  ['gRPC at a member', () => [memberUrl()]],
  ['gRPC through a gateway', gatewayUrls],
  ['WebSocket at a member', () => [asSocket(memberUrl())]],
  ['WebSocket through a gateway', () => gatewayUrls().map(asSocket)],
])('Node.js, %s: large and small writes are read back', async (name, urls) => {
  expect(await writeAndRead(sdk, urls(), name)).toEqual(RIGHT);
});

test('disposing a namespace keeps the client open, and lets the process exit', async () => {
  const program = `
    const { Client } = require(${JSON.stringify(join(folder, 'cjs/index.js'))});
    const client = new Client('${memberUrl()}');
    const app = client.namespace('disposed/');
    app.register('a', '1', { ttl: 2 }).then(async () => {
      const { revision } = await app.kv.get('a');
      await app.watch('b').started;
      app[Symbol.dispose]();
      for await (const { type } of client.watch('disposed/a', { revision: revision + 1 })) {
        return console.log(type);
      }
    });`;
  const result = await run(process.execPath, ['-e', program], { timeoutMs: 60_000 });
  expect(result).toMatchObject({ code: 0, stdout: 'delete\n' });
  expect(result.stderr).toContain('namespace');
});

withBrowser('a browser reads back its writes, on a member and through a gateway', async () => {
  const browser = (sharedBrowser ??= await Browser.open(page));
  for (const [name, urls] of [
    ['page-member', [memberUrl()]],
    ['page-gateway', gatewayUrls()],
  ] as const) {
    const call = `(${String(writeAndRead)})(sdk, ${JSON.stringify(urls)}, '${name}')`;
    const done = await browser.evaluate(`import('/client.js').then((sdk) => ${call})`);
    expect(done).toEqual(RIGHT);
  }
  expect(browser.errors).toEqual([]);
});

const WRITES = 120;

/** Records watch events in `seen` as `key=value@revision`. */
function follow(
  from: Sdk,
  endpoints: string[],
  at: string,
  seen: string[],
  clients: { close(): void }[],
): Promise<number> {
  const client = new from.Client({ endpoints });
  clients.push(client);
  const watch = client.watch(from.prefix(`${at}/`), {});
  void (async () => {
    for await (const { entry, revision } of watch) {
      seen.push(`${entry.key}=${entry.text()}@${revision}`);
    }
  })();
  return watch.started;
}

/** Writes to the member while the gateways are killed and restarted one at a time. */
async function writeUnderKills(at: string): Promise<string[]> {
  const client = new sdk.Client({ endpoints: [asSocket(memberUrl())] });
  const written: string[] = [];
  for (let i = 0; i < WRITES; i++) {
    const key = `${at}/${i % 7}`;
    const { revision } = await client.kv.put(key, `${i}`);
    written.push(`${key}=${i}@${revision}`);
    if (i % 40 !== 20) continue;
    const gateway = cluster.gateways[Math.floor(i / 40) % 2] as GatewaySlot;

    await gateway.process.stop('SIGKILL');
    cluster.startGateway(gateway);
    await cluster.ready();
  }
  client.close();
  return written;
}

test.each([
  ['gRPC', gatewayUrls],
  ['WebSocket', () => gatewayUrls().map(asSocket)],
])('Node.js, %s: a watch delivers each change once while gateways are killed', async (...row) => {
  const [name, urls] = row;
  const seen: string[] = [];
  await follow(sdk, urls(), `kills-${name}`, seen, clients);
  const written = await writeUnderKills(`kills-${name}`);
  await until('all events arrive', () => seen.length >= written.length);
  expect(seen).toEqual(written);
});

withBrowser('browser: a watch delivers each change once while gateways are killed', async () => {
  const browser = (sharedBrowser ??= await Browser.open(page));
  const call = `(${String(follow)})(sdk, ${JSON.stringify(gatewayUrls())}, 'kills-page', seen, [])`;
  await browser.evaluate(
    `import('/client.js').then((sdk) => { window.seen = []; return ${call}; })`,
  );
  const written = await writeUnderKills('kills-page');
  await until('all events arrive', async () => {
    return (await browser.evaluate<number>('seen.length')) >= written.length;
  });
  expect(await browser.evaluate('seen')).toEqual(written);
});

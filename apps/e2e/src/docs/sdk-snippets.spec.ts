/**
 * Runs every JavaScript snippet of the SDK pages against a member. A snippet can use all exports of the
 * package and a `client`. Endless loops are stopped by closing that client.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as sdk from '@conclave/sdk';
import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { until } from '../testing/process.js';

const AsyncFunction = (async () => {}).constructor as new (
  ...names: string[]
) => (...values: unknown[]) => Promise<void>;

interface Snippet {
  readonly page: string;
  readonly line: number;
  readonly code: string;
}

function snippetsOf(page: string): Snippet[] {
  const text = readFileSync(join(REPO_ROOT, page), 'utf8');
  return [...text.matchAll(/^( *)```js\n(.*?)^ *```$/gms)].map((match) => ({
    page,
    line: text.slice(0, match.index).split('\n').length,
    code: (match[2] as string).replace(/^ *import .* from '@conclave\/client';$/gm, ''),
  }));
}

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
});
afterEach(() => jest.restoreAllMocks());
afterAll(() => cluster?.stop());

test('the cron job runs once, however many hosts start it', async () => {
  const { code } = snippetsOf('docs/guides/developers/sdk.md').find((one) =>
    one.code.includes('cron/'),
  )!;
  const job = new AsyncFunction('client', 'put', 'console', code);
  const log = jest.fn();
  const hosts = Array.from({ length: 8 }, () => new sdk.Client(cluster.endpoints));
  // The day must not change during the test.
  jest.spyOn(Date.prototype, 'toISOString').mockReturnValue('2000-01-01');
  await Promise.all(hosts.map((host) => job(host, sdk.put, { log }).finally(() => host.close())));
  expect(log).toHaveBeenCalledTimes(1);
});

test.each(
  ['README.md', 'docs/guides/developers/sdk.md', 'libs/client/sdk/migrate-from-etcd3.md'].flatMap(
    snippetsOf,
  ),
)('$page:$line runs', async ({ code }) => {
  const client = new sdk.Client(cluster.endpoints);
  // Redirects snippets that create their own client to the test member.
  class Client extends sdk.Client {
    constructor() {
      super(cluster.endpoints);
    }
  }
  const printed: unknown[] = [];
  const log = (...words: unknown[]): void => void printed.push(words);
  const given = { ...sdk, Client, client, console: { log } };
  const hasOwn = /const client = /.test(code);
  const names = Object.keys(given).filter((name) => !(hasOwn && name === 'client'));
  const values = names.map((name) => given[name as keyof typeof given]);
  // The client logs a warning for an option that it does not support.
  const warn = jest.spyOn(console, 'warn');
  const running = new AsyncFunction(...names, code)(...values);
  if (code.includes('for await')) {
    running.catch((error: unknown) => printed.push(error));
    await until('the loop prints a change', async () => {
      for (const key of ['app/config', 'a/1']) await client.kv.put(key, '{}');
      return printed.length > 0;
    });
    client.close();
  }
  await running;
  client.close();
  expect(warn).not.toHaveBeenCalled();
});

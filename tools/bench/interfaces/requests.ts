/** Gets, puts and lists: the SDK over WebSocket against gRPC, and the v2 API against plain HTTP. */
import { equal, ok } from 'node:assert/strict';
import { Cluster, builtSdk } from '../cluster.js';
import { Load } from '../load.js';
import { BASELINE, OURS } from '../results.js';
import {
  type Job,
  type Round,
  VALUE_BYTES,
  closedLoop,
  fillKeys,
  randomText,
  send,
} from './job.js';

type Operation = 'get' | 'put' | 'list';

interface Api {
  get(): Promise<string | undefined>;
  put(value: string): Promise<unknown>;
  /** Writes the keys that `list` counts. */
  fill(count: number): Promise<unknown>;
  list(): Promise<number>;
  close?(): void;
}

const CALLERS = 8;
const LARGE_VALUE = randomText(100_000);

async function sdkApi(url: string, scheme: string): Promise<Api> {
  const { Client, prefix } = await builtSdk();
  const client = new Client({ endpoints: url.replace('http', scheme) });
  return {
    get: async () => (await client.kv.get('value'))?.text(),
    put: (value) => client.kv.put('value', value),
    fill: (count) => fillKeys(url, count),
    list: async () => (await client.kv.list(prefix('key-'))).entries.length,
    close: () => client.close(),
  };
}

function v2Api(url: string): Api {
  const put = (key: string, value: string): Promise<string> =>
    send('PUT', `${url}/v2/keys/${key}`, `value=${value}`);
  const read = async (query: string): Promise<{ value?: string; nodes: unknown[] }> =>
    JSON.parse(await send('GET', `${url}/v2/keys/${query}`)).node;
  return {
    get: async () => (await read('value?quorum=true')).value,
    put: (value) => put('value', value),
    fill: (total) =>
      new Load({ clients: 64, total }, (_, i) => put(`key/${i}`, randomText())).checked(),
    list: async () => (await read('key?quorum=true&recursive=true&sorted=true')).nodes.length,
  };
}

function plainApi(url: string): Api {
  const list = async (page = ''): Promise<number> => {
    const text = await send('GET', `${url}/api/list?prefix=key-&page=${page}`);
    const { keys, next } = JSON.parse(text) as { keys: unknown[]; next?: string };
    return keys.length + (next === undefined ? 0 : await list(next));
  };
  return {
    get: () => send('GET', `${url}/api/keys/value`),
    put: (value) => send('PUT', `${url}/api/keys/value`, value),
    fill: (count) => fillKeys(url, count),
    list,
  };
}

async function prepare(api: Api, operation: Operation, size: number, pid: number): Promise<Round> {
  if (operation === 'list') {
    await api.fill(size);
    return closedLoop([pid], 1, async () => equal(await api.list(), size));
  }
  // Both transports of the SDK use the same key, so they need the same value.
  const value = LARGE_VALUE.slice(0, size);
  const get = async (): Promise<void> =>
    ok((await api.get()) === value, 'a get returned a wrong value');
  await api.put(value);
  await get();
  return closedLoop([pid], CALLERS, operation === 'get' ? get : () => api.put(value));
}

export const requestsJob = (name: 'WebSocket' | 'v2', operation: Operation): Job => ({
  title: `${name} ${operation}`,
  sizes: operation === 'list' ? [50, 20_000] : [VALUE_BYTES, LARGE_VALUE.length],
  unit: operation === 'list' ? 'keys' : 'bytes',
  baseline: name === 'v2' ? 'Plain HTTP' : 'gRPC',
  run(size, program, compare) {
    const flags = [...program.flags, `--enable-v2=${name === 'v2'}`];
    return Cluster.run({ ...program, flags }, { members: 1 }, async ({ first }) => {
      const url = first.clientUrl;
      const ours = name === 'v2' ? v2Api(url) : await sdkApi(url, 'ws');
      const baseline = name === 'v2' ? plainApi(url) : await sdkApi(url, 'http');
      await compare({
        [OURS]: await prepare(ours, operation, size, first.process.pid),
        [BASELINE]: await prepare(baseline, operation, size, first.process.pid),
      });
      for (const api of [ours, baseline]) api.close?.();
    });
  },
});

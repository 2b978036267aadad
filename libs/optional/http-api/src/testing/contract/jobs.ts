/** What services do through the client port. Each job is one step of a generated history. */
import { StringDecoder } from 'node:string_decoder';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import type { Client } from '@conclave/sdk';
import { KvService } from '@conclave/wire';
import { type History, type Hold, QUEUED_VALUE, type Write, fencedKey } from './history.js';
import type { Request } from './http-connection.js';
import type { Result, ServiceClient } from './service-client.js';
import { pause } from './site.js';

export type Job = (client: ServiceClient, history: History) => Promise<void>;

export const REGISTERS = ['app/r/1', 'app/r/2'];
export const LIMITED_PREFIX = 'app/limited/';
export const LONG_TTL = 86_400;
const ACCOUNTS = 3;
const CREATE = { 'if-none-match': '*' };

const isSuccess = ({ status }: Result): boolean => status >= 200 && status < 400;
const base64 = (text: string): string => Buffer.from(text).toString('base64');

function putOf({ key, value }: Write, query = '', headers = {}): Request {
  return { method: 'PUT', path: `/api/keys/${key}${query}`, headers, body: value };
}

/** Like `curl -f`, it takes every status below 400 for a success. */
function settle(write: Write, result: Result, revision = result.etag): void {
  if (isSuccess(result)) write.outcome = revision;
  else if ([400, 412, 507].includes(result.status) || result.code === 'lock-lost')
    write.outcome = 'rejected';
}

async function read(client: ServiceClient, history: History, key: string): Promise<Result> {
  const end = history.begin(key);
  const result = await client.repeat({ method: 'GET', path: `/api/keys/${key}` });
  if (result.status !== 0) end({ type: 'read', value: isSuccess(result) ? result.text : null });
  return result;
}

export const swap: Job = async (client, history) => {
  const write = history.newWrite(client.random.pick(REGISTERS));
  const { etag, text } = await read(client, history, write.key);
  const end = history.begin(write.key);
  const result = await client.write(putOf(write, '', etag ? { 'if-match': `"${etag}"` } : CREATE));
  settle(write, result);
  const succeeded = write.outcome === 'unknown' ? null : isSuccess(result);
  end(
    { type: 'cas', expected: etag ? text : null, value: write.value, succeeded, seen: undefined },
    succeeded !== null,
  );
};

/** Readers who arrive after a write, while earlier reads of the key are still in flight. */
export const readTogether: Job = async (client, history) => {
  const key = client.random.pick(REGISTERS);
  await Promise.all([0, 0, 10].map((ms) => pause(ms).then(() => read(client, history, key))));
};

export const putOnce: Job = async (client, history) => {
  const write = history.newWrite(client.random.pick(REGISTERS));
  const end = history.begin(write.key);
  settle(
    write,
    await client.once({ ...putOf(write), ...(client.random.chance(0.3) && { upload: 'slow' }) }),
  );
  if (write.outcome !== 'rejected')
    end({ type: 'write', value: write.value }, write.outcome !== 'unknown');
};

export const putJson: Job = async (client, history) => {
  const write = history.newWrite(client.random.pick(REGISTERS));
  const end = history.begin(write.key);
  const body = JSON.stringify({
    success: [{ request_put: { key: base64(write.key), value: base64(write.value) } }],
  });
  const result = await client.write({ method: 'POST', path: '/v3/kv/txn', body });
  if (isSuccess(result)) settle(write, result, Number(/"revision":"(\d+)"/.exec(result.text)?.[1]));
  end({ type: 'write', value: write.value }, write.outcome !== 'unknown');
};

/** Replaces two of three keys if neither has changed. */
export const transfer: Job = async (client, history) => {
  const first = client.random.below(ACCOUNTS);
  const writes = [first, first + 1].map((i) => history.newWrite(`app/accounts/${i % ACCOUNTS}`));
  const expected = [];
  for (const { key } of writes) {
    const { etag } = await client.repeat({ method: 'GET', path: `/api/keys/${key}` });
    expected.push({ key, revision: etag });
  }
  const body = JSON.stringify({
    if: expected.map(({ key, revision }) => ({ key, revision: revision || null })),
    put: writes.map(({ key, value }) => ({ key, value })),
  });
  const result = await client.write({ method: 'POST', path: '/api/txn', body });
  for (const write of writes) settle(write, result);
  if (!isSuccess(result) && result.status !== 412) return;
  history.seen.add(`transfer ${result.status}`);
  const outcome = result.etag || (JSON.parse(result.text) as { failed: number[] }).failed;
  history.conditions.push({ expected, outcome });
};

export function useRpc(rpc: Client): Job {
  return async ({ random }, history) => {
    const write = history.newWrite(random.pick(REGISTERS));
    const [key, value] = [encodeUtf8(write.key), encodeUtf8(write.value)];
    const written = history.begin(write.key);
    const put = await rpc.request(KvService.put, { key, value }).catch(() => null);
    if (put !== null) write.outcome = put.header?.revision ?? 0;
    written({ type: 'write', value: write.value }, put !== null);
    const end = history.begin(write.key);
    const kvs = (await rpc.request(KvService.range, { key }).catch(() => null))?.kvs;
    if (kvs) end({ type: 'read', value: kvs[0] ? decodeUtf8(kvs[0].value) : null });
  };
}

/** Unusual keys in the path, and bodies that are only part of a value. */
export const putCarelessly: Job = async (client, history) => {
  const { random } = client;
  const key = `app/odd/${random.pick(['/a', './a', '../r/1', 'a/..', 'a b+%', 'ü?#', 'a/'])}`;
  const odd = history.newWrite(key);
  const path = encodeURIComponent(key).replaceAll('%2F', random.pick(['/', '%2F']));
  settle(odd, await client.once(putOf({ ...odd, key: path })));
  const write = history.newWrite('app/odd/partial');
  const request = random.pick<Request>([
    { ...putOf(write), upload: 'cut' },
    putOf(write, '', { 'content-length': String(write.value.length) }),
    { ...putOf(write, '', { 'content-range': 'bytes 0-2/99' }), body: write.value.slice(0, 3) },
  ]);
  settle(write, await client.once(request));
};

/** Returns false if the server has reported the loss of the lock. */
async function writeUnderLock(
  client: ServiceClient,
  history: History,
  { name, key }: HeldLock,
  token: number,
): Promise<boolean> {
  const write = history.newWrite(fencedKey(key, token));
  const query = `?lock=${client.random.pick([name, key])}@${token}`;
  const headers = client.random.pick([{}, { 'if-none-match': '"1", W/"1"' }]);
  const body = JSON.stringify({ put: [{ key: write.key, value: write.value }] });
  const request = client.random.pick<Request>([
    { method: 'DELETE', path: `/api/keys/${write.key}${query}`, headers },
    { method: 'POST', path: `/api/txn${query}`, body },
    putOf(write, query, headers),
  ]);
  const result = await client.write(request);
  if (request.method !== 'DELETE') settle(write, result);
  if (isSuccess(result)) history.seen.add('fenced');
  return result.code !== 'lock-lost';
}

/** The requests of a holder. Both `name` and `key` are valid in `?lock=`. */
interface HeldLock extends Pick<Hold, 'name'> {
  readonly key: string;
  readonly renew: Request;
  release(): Promise<unknown>;
}

async function useLock(
  client: ServiceClient,
  history: History,
  acquired: Result,
  lock: HeldLock,
): Promise<void> {
  const endOf = ({ sentMs, headers }: Result): number =>
    sentMs + 1_000 * (Number(headers['conclave-ttl']) || 2);
  const token = Number(acquired.headers['conclave-fencing-token']);
  const hold = { name: lock.name, token, fromMs: performance.now(), toMs: endOf(acquired) };
  history.holds.push(hold);
  history.seen.add(lock.name);
  for (const pauseMs of [0, client.random.pick([10, 300, 2_600])]) {
    await pause(pauseMs);
    if (!(await writeUnderLock(client, history, lock, token)) && performance.now() < hold.toMs)
      history.report(2, `the holder with token ${token} could not write within its TTL`);
  }
  const renewal = await client.repeat(lock.renew);
  if (isSuccess(renewal)) hold.toMs = endOf(renewal);
  if (client.random.chance(0.2)) return;
  hold.toMs = Math.min(hold.toMs, performance.now());
  await lock.release();
  await writeUnderLock(client, history, lock, token);
}

/** A lock that is a single key. */
export function holdKey(key: string): Job {
  return async (client, history) => {
    const write = history.newWrite(key);
    const created = await client.write(putOf(write, '?ttl=2', CREATE));
    settle(write, created);
    if (!isSuccess(created)) return;
    const headers = { 'if-match': `"${created.etag}"` };
    await useLock(client, history, created, {
      name: key,
      key,
      renew: { method: 'POST', path: `/api/renew/${key}`, headers },
      release: () => client.write({ method: 'DELETE', path: `/api/keys/${key}`, headers }),
    });
  };
}

/** Waits for a while, and then may give up with or without leaving the queue. */
export function holdLock(name: string): Job {
  return async (client, history) => {
    const { random } = client;
    const id = Array.from({ length: 24 }, () => random.below(16).toString(16)).join('');
    const path = `/api/locks/${name}?id=${id}`;
    const query = `&ttl=2${random.pick(['', '&wait=1', '&wait=10'])}`;
    let result: Result;
    do result = await client.repeat({ method: 'PUT', path: path + query, body: QUEUED_VALUE });
    while (result.code === 'lock-held' && random.chance(0.7));
    if (!isSuccess(result)) {
      if ('conclave-fencing-token' in result.headers) history.report(2, 'a waiter has a token');
      if (random.chance(0.8)) await client.repeat({ method: 'DELETE', path });
      return;
    }
    const own = `${path}&token=${String(result.headers['conclave-fencing-token'])}`;
    await useLock(client, history, result, {
      name,
      key: `${name}/${id}`,
      renew: { method: 'POST', path: own },
      release: () => client.repeat({ method: 'DELETE', path: own }),
    });
  };
}

/** Creates, updates and deletes keys whose leases would outlast the run. */
export const register: Job = async (client, history) => {
  const { random } = client;
  const write = history.newWrite(random.pick(['app/services/', LIMITED_PREFIX]) + random.below(3));
  if (random.chance(0.25))
    return void (await client.write({ method: 'DELETE', path: `/api/keys/${write.key}` }));
  if (random.chance(0.15)) {
    const { key, value } = write;
    const txn = random.pick([{ put: [{ key, value }] }, { delete: [{ prefix: key }] }]);
    const result = await client.write({
      method: 'POST',
      path: '/api/txn',
      body: JSON.stringify(txn),
    });
    return 'put' in txn ? settle(write, result) : undefined;
  }
  const request = putOf(
    write,
    random.chance(0.85) ? `?ttl=${LONG_TTL}` : '',
    random.chance(0.3) ? CREATE : {},
  );
  settle(write, await (random.chance(0.3) ? client.once(request) : client.write(request)));
};

/** Gives up after one attempt, whose lease the server retains for a while. */
export const abandon: Job = async (client, history) => {
  const write = history.newWrite(`${LIMITED_PREFIX}0`);
  settle(write, await client.once(client.withWriteId(putOf(write, `?ttl=${LONG_TTL}`))));
};

export const list: Job = async (client, history) => {
  const prefix = client.random.pick(['app/services/', 'app/r/']);
  const result = await client.repeat({ method: 'GET', path: `/api/list?prefix=${prefix}` });
  if (!isSuccess(result)) return;
  if (result.text === '') return history.report(1, 'a list has no body');
  const { revision, keys } = JSON.parse(result.text) as { revision: number; keys: Write[] };
  history.views.push({
    prefix,
    revision,
    keys: new Map(keys.map(({ key, value }) => [key, value])),
  });
};

/** Each page may come from another server. */
export const listLevel: Job = async (client, history) => {
  const { random } = client;
  const [prefix, delimiter] = [random.pick(['app/', 'app/odd/']), random.pick(['/', 'd/'])];
  const query = `prefix=${prefix}&delimiter=${delimiter}&limit=${random.pick([3, 1_000])}`;
  const keys = new Map<string, string>();
  let page = {
    revision: 0,
    keys: [] as Write[],
    folders: [] as Write[],
    next: '' as string | undefined,
  };
  while (page.next !== undefined) {
    const result = await client.repeat({
      method: 'GET',
      path: `/api/list?${query}&page=${page.next}`,
    });
    if (!isSuccess(result)) return;
    page = JSON.parse(result.text) as typeof page;
    for (const { key, value = '' } of [...page.keys, ...page.folders]) {
      if (keys.has(key)) history.report(1, `a list has ${key} twice`);
      keys.set(key, value);
    }
  }
  history.seen.add('level');
  history.views.push({ prefix, delimiter, revision: page.revision, keys });
};

/** Decodes and splits a stream as Python's `requests` does, and resumes it on any server. */
export class Subscriber {
  /** The revisions of all `sync` events. */
  readonly revisions: number[] = [];
  readonly #draft = new Map<string, string>();
  #lastId = '';

  readonly follow: Job = async (client, history) => {
    let decoder: StringDecoder | undefined;
    let text = '';
    const isPolyfill = client.random.chance(0.5);
    const { status } = await client.once({
      method: 'GET',
      path: `/api/events?prefix=app/${isPolyfill ? `&lastEventId=${this.#lastId}` : ''}`,
      headers: isPolyfill
        ? { accept: 'text/event-stream', 'user-agent': 'Mozilla/5.0' }
        : { 'last-event-id': this.#lastId },
      timeoutMs: client.random.pick([300, 3_000]),
      onData: (chunk, _status, headers) => {
        decoder ??= new StringDecoder(
          headers['content-type']?.includes('charset=utf-8') ? 'utf8' : 'latin1',
        );
        const blocks = (text + decoder.write(chunk)).split('\n\n');
        text = blocks.pop() ?? '';
        for (const block of blocks) this.#apply(block.split(/[\r\n\x85\u2028\u2029]/), history);
      },
    });
    if (isPolyfill && status >= 300) history.report(6, `a browser stops after status ${status}`);
  };

  #apply(lines: readonly string[], history: History): void {
    const field = (name: string): string | undefined =>
      lines.find((line) => line.startsWith(`${name}: `))?.slice(name.length + 2);
    const [type, data = ''] = [field('event'), field('data')];
    if (!data.endsWith('}'))
      return history.report(6, `an event is split within its data: ${JSON.stringify(lines)}`);
    const { key, value, revision } = JSON.parse(data) as Write & { revision: number };
    this.#lastId = field('id') ?? this.#lastId;
    if (type === 'reset') this.#draft.clear();
    else if (type === 'put') this.#draft.set(key, value);
    else if (type === 'delete') this.#draft.delete(key);
    if (type !== 'sync') return;
    this.revisions.push(revision);
    history.views.push({ prefix: 'app/', revision, keys: new Map(this.#draft) });
  }
}

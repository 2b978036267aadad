/** The SDK's driver for the conformance suite. It runs the operations on standard input concurrently. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { jsonText } from '@conclave/base';
import {
  Client,
  ClientError,
  type ClientErrorCode,
  type Entry,
  type Lock,
  del,
  json,
  prefix,
  put,
  when,
} from '@conclave/sdk';

interface Changes {
  readonly if?: readonly { readonly key: string; readonly version: number }[];
  readonly put?: Readonly<Record<string, string>>;
  readonly delete?: readonly string[];
  readonly deletePrefixes?: readonly string[];
  readonly lock?: number;
}

/** Each operation has only some of the fields. */
interface Request extends Changes {
  readonly id: number;
  readonly op: string;
  readonly key: string;
  readonly value: string;
  readonly prefix: string;
  readonly name: string;
  readonly ttl: number;
  readonly version?: number;
  readonly wait?: number;
}

type Operation = (request: Request, signal: AbortSignal) => Promise<unknown>;

const KINDS: Partial<Record<ClientErrorCode, string>> = {
  taken: 'taken',
  lost: 'lock-lost',
  'permission-denied': 'denied',
  unauthenticated: 'unauthenticated',
  unavailable: 'unavailable',
  timeout: 'unavailable',
};

const { ENDPOINTS = '', LOGIN, CA_FILE, CERT_FILE, KEY_FILE } = process.env;
const [userName = '', ...password] = LOGIN?.split(':') ?? [];
const client = new Client({
  endpoints: ENDPOINTS,
  user: LOGIN ? { name: userName, password: password.join(':') } : null,
  tls: CA_FILE
    ? {
        ca: readFileSync(CA_FILE),
        ...(CERT_FILE &&
          KEY_FILE && { cert: readFileSync(CERT_FILE), key: readFileSync(KEY_FILE) }),
      }
    : null,
});
const locks = new Map<number, Lock>();

const print = (line: object): void => void process.stdout.write(`${jsonText(line)}\n`);
const aborted = async (signal: AbortSignal): Promise<unknown> =>
  signal.aborted || once(signal, 'abort');
const valuesOf = (entries: Iterable<Entry>): object =>
  Object.fromEntries([...entries].map((entry) => [entry.key, entry.text()]));

async function commit(changes: Changes, signal: AbortSignal): Promise<boolean> {
  const held = changes.lock === undefined ? [] : [(locks.get(changes.lock) as Lock).held];
  const versions = (changes.if ?? []).map(({ key, version }) => when(key).revision.is(version));
  const writes = [
    ...Object.entries(changes.put ?? {}).map(([key, value]) => put(key, value)),
    ...(changes.delete ?? []).map((key) => del(key)),
    ...(changes.deletePrefixes ?? []).map((start) => del(prefix(start))),
  ];
  const { succeeded } = await client.kv.txn({ if: [...held, ...versions], do: writes }, { signal });
  if (succeeded || held.length === 0) return succeeded;
  // A transaction does not report which of its conditions has failed.
  if (versions.length > 0 && (await client.kv.txn({ if: held }, { signal })).succeeded)
    return false;
  throw new ClientError('lost', 'the lock was lost');
}

/** Reports the token and a loss. Resolves after the loss, or when the operation is canceled. */
async function hold(id: number, lock: Lock, signal: AbortSignal): Promise<void> {
  locks.set(id, lock);
  print({ id, event: { token: lock.token } });
  await Promise.race([aborted(lock.signal), aborted(signal)]);
  if (!signal.aborted) print({ id, event: 'lost' });
}

const OPERATIONS: Readonly<Record<string, Operation>> = {
  async get({ key }, signal) {
    const entry = await client.kv.get(key, { signal });
    return { value: entry?.text() ?? null, version: entry?.revision ?? 0 };
  },
  async put({ key, value, version, lock }, signal) {
    if (version === undefined && lock === undefined) {
      await client.kv.put(key, value, { signal });
      return true;
    }
    const conditions = version === undefined ? [] : [{ key, version }];
    const guard = lock === undefined ? {} : { lock };
    return commit({ if: conditions, put: { [key]: value }, ...guard }, signal);
  },
  delete: async ({ key }, signal) => (await client.kv.delete(key, { signal })).deleted > 0,
  list: async (request, signal) =>
    valuesOf((await client.kv.list(prefix(request.prefix), { signal })).entries),
  txn: commit,
  increment: ({ key }, signal) =>
    client.key(key, json<number>()).update((count = 0) => count + 1, { signal }),
  async lock({ id, name, ttl, wait }, signal) {
    const limit = wait === 0 ? { wait: false } : { timeoutMs: wait && wait * 1_000 };
    try {
      await client.lock(name, { ttl, signal, ...limit }, async (lock) => {
        await hold(id, lock, signal);
        await aborted(signal);
      });
    } catch (error) {
      // A wait that has timed out has a cause only if the cluster was unavailable.
      const isTaken = error instanceof ClientError && error.code === 'timeout' && !error.cause;
      throw wait && isTaken ? new ClientError('taken', error.message) : error;
    }
  },
  lead: ({ id, name, value, ttl }, signal) =>
    client.election(name, { ttl }).runAsLeader(value, { signal }, (lock) => hold(id, lock, signal)),
  leader: async ({ name }, signal) =>
    (await client.election(name).leader({ signal }))?.text() ?? null,
  async register({ id, key, value, ttl }, signal) {
    const registration = await client.register(key, value, { ttl, signal });
    print({ id, event: 'registered' });
    await aborted(signal);
    await registration.unregister();
  },
  async follow(request, signal) {
    for await (const entries of client.follow(prefix(request.prefix), { signal })) {
      print({ id: request.id, event: valuesOf(entries.values()) });
    }
  },
  async 'await-key'(request, signal) {
    for await (const entries of client.follow(prefix(request.prefix), { signal })) {
      print({ id: request.id, event: entries.size });
      if (entries.has(request.key)) return valuesOf(entries.values());
    }
    return null;
  },
};

async function perform(request: Request, signal: AbortSignal): Promise<void> {
  const { id, op } = request;
  try {
    print({ id, result: (await (OPERATIONS[op] as Operation)(request, signal)) ?? null });
  } catch (error) {
    if (signal.aborted && error === signal.reason) return print({ id, result: null });
    const kind = (error instanceof ClientError && KINDS[error.code]) || 'other';
    print({ id, error: kind, message: String(error) });
  }
}

async function main(): Promise<void> {
  const running = new Map<number, { control: AbortController; done: Promise<unknown> }>();
  for await (const line of createInterface({ input: process.stdin })) {
    const request = JSON.parse(line) as Request;
    if (request.op === 'cancel') {
      running.get(request.id)?.control.abort();
      continue;
    }
    const control = new AbortController();
    const done = perform(request, control.signal).then(() => running.delete(request.id));
    running.set(request.id, { control, done });
  }
  for (const { control } of running.values()) control.abort();
  await Promise.all([...running.values()].map(({ done }) => done));
  client.close();
}

void main();

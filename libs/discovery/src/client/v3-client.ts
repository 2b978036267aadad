/**
 * The `TokenClient` for v3 discovery (`--discovery-token` and `--discovery-endpoints`). It works
 * with any etcd v3 cluster, including the backend of `conclave-discovery --backend`.
 *
 *     /_etcd/registry/<token>/_config/size    a decimal number, written by the operator
 *     /_etcd/registry/<token>/_config/cluster the membership, written by the leader
 *     /_etcd/registry/<token>/members/<id>    name=url[,name=url]
 */
import { type Client, ClientError, type ClientErrorCode, prefix } from '@conclave/sdk';
import { publicationOf, swapPublication } from '../registry/publication-key.js';
import {
  DiscoveryError,
  DiscoveryUnavailable,
  type Registration,
  type TokenClient,
  type TokenState,
} from './join.js';

const REGISTRY = '/_etcd/registry';
const MEMBERS_MAX = 10_000;
/** If the watch is idle for this long, the token is read again. */
const WAIT_MS = 120_000;

const TRANSIENT_CODES: readonly ClientErrorCode[] = [
  'unavailable',
  'timeout',
  'cancelled',
  'resource-exhausted',
  'unknown',
];

export function registrationKey(token: string, id: string): string {
  return `${REGISTRY}/${token}/members/${id}`;
}

export class V3TokenClient implements TokenClient {
  readonly #token: string;
  readonly #root: string;
  readonly #client: Client;

  /** Takes ownership of `client`. */
  constructor(token: string, client: Client) {
    this.#token = token;
    this.#root = `${REGISTRY}/${token}`;
    this.#client = client;
  }

  async read(): Promise<TokenState> {
    const { kv } = this.#client;
    const row = await withErrorMapping(() => kv.get(`${this.#root}/_config/size`));
    if (row === null) throw new DiscoveryError('size-not-found');
    const shown = row.text();
    const size = /^\d{1,9}$/.test(shown) ? Number(shown) : 0;
    if (size === 0) throw new DiscoveryError('bad-size');
    const published = await withErrorMapping(() => kv.get(`${this.#root}/_config/cluster`));
    const root = registrationKey(this.#token, '');
    const sort = { by: 'createRevision' } as const;
    const listed = await withErrorMapping(() =>
      kv.list(prefix(root), { limit: MEMBERS_MAX, sort }),
    );
    const members: Registration[] = listed.entries
      .map((entry) => ({ id: entry.key.slice(root.length), value: entry.text() }))
      // etcd also ignores values that are not registrations.
      .filter(({ value }) => value.includes('='));
    const publication = published && publicationOf(published);
    return {
      size,
      members,
      publication,
      index: listed.revision,
    };
  }

  /** Attaches the registration to the token's lease, if any, so that they expire together. */
  async register(id: string, value: string): Promise<'registered' | 'exists'> {
    const { kv } = this.#client;
    await withErrorMapping(async () => {
      const sized = await kv.get(`${this.#root}/_config/size`);
      await kv.put(registrationKey(this.#token, id), value, { lease: sized?.lease ?? 0n });
    });
    return 'registered';
  }

  async publish(value: string, modifiedIndex: number): Promise<boolean> {
    const swap = await withErrorMapping(() =>
      swapPublication(this.#client, this.#root, value, modifiedIndex),
    );
    return swap.ok;
  }

  async waitAfter(index: number): Promise<void> {
    const root = prefix(`${this.#root}/`);
    const watch = this.#client.watch(root, { revision: index + 1 });
    const timer = setTimeout(() => watch.close(), WAIT_MS);
    try {
      await withErrorMapping(() => watch.batches().next().catch(unlessCompacted));
    } finally {
      clearTimeout(timer);
      watch.close();
    }
  }

  close(): void {
    this.#client.close();
  }
}

/** A compaction ends the wait like a change, because the caller then reads the token again. */
function unlessCompacted(error: unknown): void {
  if (!(error instanceof ClientError && error.code === 'compacted')) throw error;
}

async function withErrorMapping<T>(send: () => Promise<T>): Promise<T> {
  try {
    return await send();
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (TRANSIENT_CODES.includes(error.code)) throw new DiscoveryUnavailable(error.message);
    throw new DiscoveryError('refused', error.message);
  }
}

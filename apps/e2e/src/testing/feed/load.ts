/**
 * A workload for feed tests: puts, deletes, multi-key transactions and expiring keys. Failures are
 * ignored, because the feed is compared with the store.
 */
import { EMPTY_BYTES, Random, encodeUtf8, toByteString } from '@conclave/base';
import type { FeedView, NatsServer } from './nats.js';
import { until } from '../process.js';
import type { RawClient } from '../clients/raw-client.js';
import { SteadyClient, putOf, putOp } from '../cluster/steady-client.js';

const PAUSE_MS = 75;
const KEYS = 60;
const LEASE_TTL_S = 2;
/** The prefix of the feed's internal keys. */
const RESERVED = '_conclave/';

export class FeedLoad extends SteadyClient {
  readonly #random: Random;
  acknowledged = 0;

  constructor(endpoint: string, seed: number) {
    super(endpoint, PAUSE_MS, { deadlineMs: 2_000 });
    this.#random = new Random(seed);
  }

  #key(): string {
    return `/load/k${this.#random.below(KEYS)}`;
  }

  protected async once(): Promise<void> {
    const { client } = this;
    const value = `${this.#random.uint32()}`;
    const dice = this.#random.below(100);
    if (dice < 60) await client.put(putOf(this.#key(), value));
    else if (dice < 75) await client.deleteRange({ key: encodeUtf8(this.#key()) });
    else if (dice < 97) {
      const keys = new Set([this.#key(), this.#key(), this.#key()]);
      await client.txn({ success: [...keys].map((key) => putOp(key, value)) });
    } else {
      const { ID } = await client.leaseGrant(0n, LEASE_TTL_S);
      await client.put(putOf(`/leased/${ID}`, value, ID));
    }
    this.acknowledged++;
  }
}

/** Returns the state that a consumer of the feed should have. */
export async function storeView(
  client: RawClient,
): Promise<{ revision: number; keys: Map<string, { revision: number; value: string }> }> {
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  const response = await client.range(all);
  const keys = new Map<string, { revision: number; value: string }>();
  for (const kv of response.kvs) {
    const key = toByteString(kv.key);
    if (key.startsWith(RESERVED)) continue;
    keys.set(key, { revision: kv.modRevision, value: toByteString(kv.value ?? EMPTY_BYTES) });
  }
  return { revision: response.header?.revision ?? 0, keys };
}

/** Waits until the stream has caught up with the store, and returns a consumer's view of it. */
export async function caughtUp(
  nats: NatsServer,
  client: RawClient,
  timeoutMs = 20_000,
): Promise<FeedView> {
  const end = `/end/${Math.random()}`;
  const { header } = await client.put(putOf(end, 'end'));
  const revision = header?.revision ?? 0;
  await until(
    `the feed reaches revision ${revision}`,
    async () => (await lastRevision(nats)) >= revision,
    timeoutMs,
  );
  return nats.replay();
}

async function lastRevision(nats: NatsServer): Promise<number> {
  return nats.manage(async (jsm) => {
    try {
      const { state } = await jsm.streams.info('CONCLAVE');
      // nats-server 2.9.10 can crash on the following request if the stream is empty.
      if (state.messages === 0) return 0;
      const last = await jsm.streams.getMessage('CONCLAVE', { last_by_subj: 'conclave.>' });
      return Number(last?.header.get('Conclave-Revision') ?? 0);
    } catch {
      return 0;
    }
  });
}

/** Returns the name of the publishing process, or null. */
export async function publisherOf(client: RawClient): Promise<string | null> {
  const { kvs } = await client.range({ key: encodeUtf8('_conclave/feed/CONCLAVE') });
  const kv = kvs[0];
  return kv === undefined ? null : (toByteString(kv.value).split(' ')[0] ?? null);
}

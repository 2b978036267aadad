/** Builds and runs the rows of the bad-input tables. A row is a request and its exact outcome. */
import { encodeUtf8 } from '@conclave/base';
import type { PutRequest, TxnRequest } from '@conclave/wire';
import { RawClient } from '../clients/raw-client.js';
import {
  type Outcome,
  type Target,
  type DifferentialTargets,
  outcomeOf,
} from '../etcd/differential-targets.js';

export const OPS_MAX = 128;
export const REQUEST_BYTES_MAX = 1_572_864;
export const INT64_MAX = 2n ** 63n - 1n;

/**
 * Reads continuously and records the latency, to show that bad input does not delay other clients.
 */
export class BackgroundReader {
  readonly tookMs: number[] = [];
  readonly #clients: RawClient[];
  readonly #loops: Promise<void>[];
  #running = true;

  constructor(ours: readonly Target[]) {
    this.#clients = ours.map((target) => new RawClient(target.client.endpoint));
    this.#loops = this.#clients.map((client) => this.#loop(client));
  }

  async #loop(client: RawClient): Promise<void> {
    while (this.#running) {
      const startMs = performance.now();
      await client.range({ key: encodeUtf8('warm') });
      this.tookMs.push(performance.now() - startMs);
      await new Promise((done) => setTimeout(done, 100));
    }
  }

  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#loops);
    for (const client of this.#clients) client.close();
  }
}

export type RequestFn = (target: Target) => Promise<unknown>;

export interface BadInputCase {
  readonly what: string;
  readonly ask: RequestFn;
  readonly expected: Outcome;
  /** The outcome on etcd, if it differs. */
  readonly etcd?: Outcome;
}

export const put = (fields: Partial<PutRequest>): RequestFn => {
  return (target) => target.client.put(fields);
};
export const range = (fields: Parameters<RawClient['range']>[0]): RequestFn => {
  return (target) => target.client.range(fields);
};
export const del = (fields: Parameters<RawClient['deleteRange']>[0]): RequestFn => {
  return (target) => target.client.deleteRange(fields);
};
export const txn = (fields: Partial<TxnRequest>): RequestFn => {
  return (target) => target.client.txn(fields);
};
export const bytes = (method: { path: string }, body: Uint8Array): RequestFn => {
  return async (target) => {
    const response = await target.client.callBytes(method.path, body);
    return { bytes: response.length > 0 };
  };
};

export const INVALID = 3;
export const NOT_FOUND = 5;
export const EXHAUSTED = 8;
export const OUT_OF_RANGE = 11;
export const INTERNAL = 13;
export const NO_KEY = { code: INVALID, text: 'etcdserver: key is not provided' };
export const TOO_LARGE = { code: INVALID, text: 'etcdserver: request is too large' };
export const DUPLICATE = { code: INVALID, text: 'etcdserver: duplicate key given in txn request' };
export const TOO_MANY = { code: INVALID, text: 'etcdserver: too many operations in txn request' };
export const COMPACTED = {
  code: OUT_OF_RANGE,
  text: 'etcdserver: mvcc: required revision has been compacted',
};
export const FUTURE = {
  code: OUT_OF_RANGE,
  text: 'etcdserver: mvcc: required revision is a future revision',
};
export const BAD_SORT = { code: INVALID, text: 'etcdserver: invalid sort option' };
export const LEASE_UNKNOWN = { code: NOT_FOUND, text: 'etcdserver: requested lease not found' };
export const undecodable = (why: string | RegExp): Outcome => ({
  code: INTERNAL,
  text: typeof why === 'string' ? `grpc: error unmarshalling request: ${why}` : why,
});

export interface Comparison {
  readonly target: string;
  readonly got: Outcome;
  readonly wanted: Outcome;
}

/**
 * Runs a row against each target in sequence. An error text that matches a pattern counts as equal.
 */
export async function runCase(
  targets: DifferentialTargets,
  row: BadInputCase,
): Promise<Comparison[]> {
  const compared: Comparison[] = [];
  for (const target of targets.all) {
    const isEtcd = target.name === 'etcd';
    const expected = isEtcd && row.etcd !== undefined ? row.etcd : row.expected;
    const got = await outcomeOf(row.ask(target));
    let wanted = expected;
    if ('text' in expected && expected.text instanceof RegExp) {
      const matches = 'text' in got && typeof got.text === 'string' && expected.text.test(got.text);
      if (matches) wanted = { code: expected.code, text: got.text };
    }
    compared.push({ target: target.name, got, wanted });
  }
  return compared;
}

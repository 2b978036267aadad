/** A client that sends requests in a loop, regardless of failures, until it is stopped. */
import { setTimeout as pause } from 'node:timers/promises';
import { encodeUtf8 } from '@conclave/base';
import {
  type Compare,
  CompareResult,
  CompareTarget,
  PutRequest,
  RangeRequest,
  type RequestOp,
} from '@conclave/wire';
import { RawClient, type RawClientOptions } from '../clients/raw-client.js';

/** Avoids a busy loop while the endpoint refuses connections. */
const FAILED_PAUSE_MS = 50;

export abstract class SteadyClient {
  readonly endpoint: string;
  protected readonly client: RawClient;
  protected isRunning = true;
  readonly #pauseMs: number;
  #done: Promise<void> = Promise.resolve();

  constructor(endpoint: string, pauseMs: number, options: RawClientOptions = {}) {
    this.endpoint = endpoint;
    this.client = new RawClient(endpoint, options);
    this.#pauseMs = pauseMs;
  }

  /** Runs one iteration of the workload. */
  protected abstract once(): Promise<void>;

  /** Called when an iteration fails. */
  protected failed(_error: unknown, _tookMs: number): void {}

  start(): this {
    this.#done = this.#loop();
    return this;
  }

  async #loop(): Promise<void> {
    while (this.isRunning) {
      const startMs = performance.now();
      try {
        await this.once();
      } catch (error) {
        this.failed(error, performance.now() - startMs);
        await pause(FAILED_PAUSE_MS);
      }
      await pause(this.#pauseMs);
    }
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await this.#done;
    this.client.close();
  }
}

export function putOf(key: string, value: string, lease = 0n): PutRequest {
  return PutRequest.create({ key: encodeUtf8(key), value: encodeUtf8(value), lease });
}

export function putOp(key: string, value: string): RequestOp {
  return { request: { $case: 'requestPut', requestPut: putOf(key, value) } };
}

export function rangeOp(key: string): RequestOp {
  const requestRange = RangeRequest.create({ key: encodeUtf8(key) });
  return { request: { $case: 'requestRange', requestRange } };
}

/** Compares a key's modification revision. Revision 0 means that the key does not exist. */
export function modRevisionEquals(key: string, modRevision: number): Compare {
  return {
    result: CompareResult.EQUAL,
    target: CompareTarget.MOD,
    key: encodeUtf8(key),
    rangeEnd: new Uint8Array(0),
    targetUnion: { $case: 'modRevision', modRevision },
  };
}

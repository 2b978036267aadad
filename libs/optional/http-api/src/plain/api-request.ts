/** What the handler of a route works with. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ByteString } from '@conclave/base';
import type { RangeResponse } from '@conclave/wire';
import type { BodyReader } from '../body-reader.js';
import type { ApiCaller } from './api-caller.js';
import type { EventEncoder } from './event-encoder.js';
import type { Exchange } from './exchange.js';
import type { KeyLeases } from './key-leases.js';
import type { PageReader } from './page-reader.js';
import type { PlainLimits } from './plain-limits.js';
import type { ReadQueue } from './read-queue.js';
import type { RequestTarget } from './request-target.js';
import type { SharedWaits } from './shared-waits.js';

export interface ApiRequest {
  readonly message: IncomingMessage;
  /** Only `exchange` writes to it. */
  readonly response: ServerResponse;
  readonly target: RequestTarget;
  /** From the path or the query. */
  readonly key: ByteString | null;
  readonly caller: ApiCaller;
  readonly exchange: Exchange;
  readonly limits: PlainLimits;
  readonly bodies: BodyReader;
  readonly pages: PageReader;
  readonly gets: ReadQueue<RangeResponse>;
  readonly waits: SharedWaits;
  readonly leases: KeyLeases;
  readonly encoder: EventEncoder;
}

/** The API's own response headers. */
export const EVENT_ID_HEADER = 'Conclave-Event-Id';
export const FENCING_TOKEN_HEADER = 'Conclave-Fencing-Token';
export const LOCK_HEADER = 'Conclave-Lock';
export const TTL_HEADER = 'Conclave-TTL';

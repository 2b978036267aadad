/** One `Changes/Since` request to the leader, and the batch of gets that waits for its response. */
import {
  EMPTY_BYTES,
  EMPTY_METADATA,
  ChunkedMessage,
  type Revision,
  Status,
  type StatusCode,
  type UnaryClientCall,
} from '@conclave/base';
import {
  ChangesService,
  ChangesSinceRequest,
  ChangesSinceResponse,
  DecodeError,
} from '@conclave/wire';
import type { LinkEntry } from '../members/member-link.js';
import { FieldScanner } from '../protobuf/scanner.js';
import type { BatchReaders } from './batch-readers.js';
import type { ClientCredentials } from './permissions.js';

/** A get that is waiting for its cached response to be validated. */
export interface PendingGet {
  readonly isFinished: boolean;
  readonly credentials: ClientCredentials;
  hit(response: Uint8Array): void;
  /** The get must be sent to a member. */
  miss(): void;
}

export interface ValidationResult {
  readonly response: ChangesSinceResponse;
  readonly revision: Revision;
  /** The encoded `header` field, with which each response served from the cache begins. */
  readonly header: Uint8Array;
}

export interface ValidationOwner {
  validated(validation: CacheValidation, result: ValidationResult): void;
  failed(validation: CacheValidation, code: StatusCode): void;
}

export class CacheValidation implements UnaryClientCall {
  readonly method = ChangesService.since.path;
  readonly metadata = EMPTY_METADATA;
  readonly writeSequence = null;
  readonly timeoutMs = null;
  request = EMPTY_BYTES;
  callId = 0;
  isSent = false;
  readonly gets: PendingGet[] = [];
  /** The key of each get. */
  readonly keys: Uint8Array[] = [];
  /** The revision floor when the last get arrived. */
  floor = 0;
  readonly leader: LinkEntry;
  readonly generation: number;
  readonly startMs: number;
  /** Null if authentication was disabled according to the previous response. */
  readonly readers: BatchReaders | null;
  readonly #owner: ValidationOwner;

  constructor(
    owner: ValidationOwner,
    leader: LinkEntry,
    generation: number,
    startMs: number,
    readers: BatchReaders | null,
  ) {
    this.#owner = owner;
    this.leader = leader;
    this.generation = generation;
    this.startMs = startMs;
    this.readers = readers;
  }

  /** Adds a get to the batch. Returns false if it needs a later request. */
  add(get: PendingGet, key: Uint8Array, floor: Revision): boolean {
    if (this.isSent) return false;
    if (this.readers !== null && !this.readers.add(get.credentials)) return false;
    this.gets.push(get);
    this.keys.push(key);
    this.floor = floor;
    return true;
  }

  /** Queues the request for the changes after `revision`. Returns false if the link rejects it. */
  send(revision: Revision): boolean {
    this.request = ChangesSinceRequest.encode({ revision, readers: this.readers?.seal() ?? [] });
    return this.leader.channel.sendUnary?.(this) === true;
  }

  cancel(): void {
    if (this.request !== EMPTY_BYTES) this.leader.channel.cancelUnary?.(this);
  }

  onResponse(message: Uint8Array | ChunkedMessage): void {
    const result = parseResult(message instanceof ChunkedMessage ? message.join() : message);
    if (result === null) this.#owner.failed(this, Status.INTERNAL);
    else this.#owner.validated(this, result);
  }

  onError(code: StatusCode): void {
    this.#owner.failed(this, code);
  }
}

/** Returns null if the message is malformed. */
function parseResult(message: Uint8Array): ValidationResult | null {
  const first = new FieldScanner(message);
  if (!first.next() || first.field !== 1) return null;
  try {
    const response = ChangesSinceResponse.decode(message);
    const revision = response.header?.revision ?? 0;
    return revision > 0 ? { response, revision, header: message.subarray(0, first.hi) } : null;
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return null;
  }
}

/** Assembles, decodes and validates a client's header blocks. */
import type {
  CallHandler,
  Metadata,
  PeerIdentity,
  RequestHeaders,
  UnaryHandler,
} from '@conclave/base';
import { areFieldsInOrder } from '../http2/header-rules.js';
import type { GrpcLimits } from '../limits.js';
import {
  CONTENT_TYPE,
  HTTP_SERVICE,
  type ParsedHeaders,
  parseRequestHeaders,
  parseTimeout,
} from '../messages/metadata.js';
import { type HeaderOutcome, HeaderReader, MALFORMED } from '../http2/header-blocks.js';

/** Returns the handler for a full service name, or null. */
export type HandlerOf = (service: string) => CallHandler | null;

/** A valid header block of a request. */
export interface DecodedRequest {
  readonly type: 'request';
  readonly result: ParsedHeaders;
  readonly handler: CallHandler | null;
  /** The handler for a request that arrives in one DATA frame, or null if there is none. */
  readonly unaryHandler: UnaryHandler | null;
  /** The memory used by metadata that is not shared with other calls. */
  readonly heldBytes: number;
}
export type RequestHeaderOutcome = HeaderOutcome<DecodedRequest>;

/** No unary handler is cached for larger metadata. */
const CACHED_METADATA_BYTES_MAX = 4_096;
/** The approximate memory overhead of a metadata field. */
const FIELD_OVERHEAD_BYTES = 96;

function metadataBytes(metadata: Metadata): number {
  if (metadata.size === 0) return 0;
  let bytes = 0;
  for (const [name, value] of metadata) bytes += name.length + value.length + FIELD_OVERHEAD_BYTES;
  return bytes;
}

/**
 * A block with a timeout is cached only up to this size. Such a short block is fully indexed, so
 * the client uses the same timeout for every call and will repeat the block.
 */
const INDEXED_BYTES_MAX = 16;

export class RequestHeaderReader extends HeaderReader<DecodedRequest> {
  readonly peer: PeerIdentity;
  readonly #handlerOf: HandlerOf;
  readonly #unaryHandlers = new UnaryHandlerCache();
  /** The last request with a timeout, and its fields. */
  #timed: DecodedRequest | null = null;
  #timedFields: readonly string[] = [];

  constructor(limits: GrpcLimits, peer: PeerIdentity, scratch: Buffer, handlerOf: HandlerOf) {
    super(limits, limits.continuationsMax, scratch);
    this.peer = peer;
    this.#handlerOf = handlerOf;
  }

  protected toCached(outcome: RequestHeaderOutcome, bytes: number): DecodedRequest | null {
    if (outcome.type !== 'request' || !outcome.result.ok) return null;
    const isRepeated = outcome.result.headers.timeoutMs === null || bytes <= INDEXED_BYTES_MAX;
    return isRepeated ? { ...outcome, heldBytes: 0 } : null;
  }

  protected parse(fields: readonly string[]): RequestHeaderOutcome {
    const repeated = this.#withNewTimeout(fields);
    if (repeated !== null) return repeated;
    if (!areFieldsInOrder(fields)) return MALFORMED;
    const acceptsHttp = this.#handlerOf(HTTP_SERVICE) !== null;
    const result = parseRequestHeaders(fields, this.peer, acceptsHttp);
    const handler = result.ok ? this.#handlerOf(result.service) : null;
    const heldBytes = result.ok ? metadataBytes(result.headers.metadata) : 0;
    const unaryHandler = this.#unaryHandlerFor(result, handler);
    const request: DecodedRequest = { type: 'request', result, handler, unaryHandler, heldBytes };
    if (result.ok && result.headers.timeoutMs !== null && heldBytes <= CACHED_METADATA_BYTES_MAX)
      [this.#timed, this.#timedFields] = [request, fields.slice()];
    return request;
  }

  /** A client sends the time that remains, so its calls often differ in nothing else. */
  #withNewTimeout(fields: readonly string[]): DecodedRequest | null {
    const previous = this.#timedFields;
    if (this.#timed === null || fields.length !== previous.length) return null;
    let timeout: string | undefined;
    for (let i = 0; i < fields.length; i += 2) {
      if (fields[i] !== previous[i]) return null;
      if (fields[i] === 'grpc-timeout') timeout ??= fields[i + 1];
      else if (fields[i + 1] !== previous[i + 1]) return null;
    }
    const { result, handler, unaryHandler, heldBytes } = this.#timed;
    const timeoutMs = parseTimeout(timeout ?? '');
    if (timeoutMs === null || !result.ok) return null;
    const { service, contentType, isGzip } = result;
    const { method, metadata, peer, client } = result.headers as Required<RequestHeaders>;
    const headers = { method, metadata, timeoutMs, peer, client };
    return {
      type: 'request',
      result: { ok: true, headers, service, contentType, isGzip },
      handler,
      unaryHandler,
      heldBytes,
    };
  }

  /** Calls with compression or a different content type are always opened. */
  #unaryHandlerFor(result: ParsedHeaders, handler: CallHandler | null): UnaryHandler | null {
    if (!result.ok || handler === null) return null;
    if (metadataBytes(result.headers.metadata) > CACHED_METADATA_BYTES_MAX) return null;
    if (result.isGzip || result.contentType !== CONTENT_TYPE) return null;
    return this.#unaryHandlers.get(result.headers, handler);
  }
}

/** The oldest entry is evicted above this size. */
const ENTRIES_MAX = 8;
/** A call with more metadata fields is opened instead. */
const NAMES_MAX = 8;

interface CacheEntry {
  readonly headers: RequestHeaders;
  readonly unaryHandler: UnaryHandler | null;
}

/**
 * Caches one connection's unary handlers by method and metadata. The timeout is not part of the
 * key, because it differs for every call.
 */
export class UnaryHandlerCache {
  readonly #entries: CacheEntry[] = [];
  #next = 0;

  /** Returns null if the call must be opened. `handler` serves the service in `headers`. */
  get(headers: RequestHeaders, handler: CallHandler): UnaryHandler | null {
    if (handler.unary === undefined || headers.metadata.size > NAMES_MAX) return null;
    for (const entry of this.#entries) {
      if (
        entry.headers.method === headers.method &&
        isSame(entry.headers.metadata, headers.metadata)
      ) {
        return entry.unaryHandler;
      }
    }
    const shared = { ...headers, timeoutMs: null };
    const unaryHandler = handler.unary(shared);
    this.#entries[this.#next] = { headers: shared, unaryHandler };
    this.#next = (this.#next + 1) % ENTRIES_MAX;
    return unaryHandler;
  }
}

function isSame(one: Metadata, other: Metadata): boolean {
  if (one === other) return true;
  if (one.size !== other.size) return false;
  for (const [name, value] of one) if (other.get(name) !== value) return false;
  return true;
}

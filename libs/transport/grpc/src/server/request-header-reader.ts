/**
 * The header blocks of one client: put together from their frames, decoded, checked, and read as the head of
 * a call.
 */
import type { CallHandler, Metadata, PeerIdentity, UnaryHandler } from '@conclave/base';

import { UnaryHandlerCache } from './unary-handler-cache.js';
import { BlockCollector, HeaderBlockCache } from '../http2/header-blocks.js';
import { areFieldsInOrder } from '../http2/header-rules.js';
import { HpackDecoder } from '../hpack/hpack-decoder.js';
import type { GrpcLimits } from '../limits.js';
import {
  CONTENT_TYPE,
  HTTP_SERVICE,
  type ParsedHeaders,
  parseRequestHeaders,
} from '../messages/metadata.js';

/** By full service name; null: nobody knows it. */
export type HandlerOf = (service: string) => CallHandler | null;

/** What a header block turned out to be. */
export type RequestHeaderOutcome =
  | {
      readonly type: 'request';
      readonly result: ParsedHeaders;
      readonly handler: CallHandler | null;
      /** Where calls under this head may go that come whole; null: nowhere. */
      readonly unaryHandler: UnaryHandler | null;
      /** What the call's metadata holds beyond what other calls share with it. */
      readonly heldBytes: number;
    }
  /** Against the rules for fields: PROTOCOL_ERROR for its stream. */
  | { readonly type: 'malformed' }
  | { readonly type: 'too-large' }
  /** The connection's tables are out of step: COMPRESSION_ERROR for the connection. */
  | { readonly type: 'broken' };

const MALFORMED: RequestHeaderOutcome = Object.freeze({ type: 'malformed' });
const TOO_LARGE: RequestHeaderOutcome = Object.freeze({ type: 'too-large' });
const BROKEN: RequestHeaderOutcome = Object.freeze({ type: 'broken' });

/** Of more metadata than this nothing is kept for the next call. */
const CACHED_METADATA_BYTES_MAX = 4_096;
/** What a field costs in memory beyond its bytes. */
const FIELD_OVERHEAD_BYTES = 96;

function metadataBytes(metadata: Metadata): number {
  if (metadata.size === 0) return 0;
  let bytes = 0;
  for (const [name, value] of metadata) bytes += name.length + value.length + FIELD_OVERHEAD_BYTES;
  return bytes;
}

/**
 * A block with a deadline that is no longer names entries alone, as clients do who give each call the same
 * time: it will come again. Others have another deadline each time.
 */
const INDEXED_BYTES_MAX = 16;

export class RequestHeaderReader {
  readonly peer: PeerIdentity;
  readonly #handlerOf: HandlerOf;
  readonly #decoder: HpackDecoder;
  readonly #blocks: BlockCollector;
  readonly #cache = new HeaderBlockCache<RequestHeaderOutcome>();
  readonly #unaryHandlers = new UnaryHandlerCache();

  constructor(limits: GrpcLimits, peer: PeerIdentity, scratch: Buffer, handlerOf: HandlerOf) {
    this.peer = peer;
    this.#handlerOf = handlerOf;
    this.#decoder = new HpackDecoder(limits, scratch);
    this.#blocks = new BlockCollector(limits.headerBlockBytesMax, limits.continuationsMax);
  }

  /** Adds a fragment that is not the last; false if the block has too many or too large ones. */
  collect(bytes: Buffer, lo: number, hi: number): boolean {
    return this.#blocks.collect(bytes, lo, hi);
  }

  /** Reads the block collected so far. */
  readCollected(): RequestHeaderOutcome {
    const block = this.#blocks.take();
    return this.read(block, 0, block.length);
  }

  /** Reads the whole block `bytes[lo, hi)`; it must not be longer than allowed. */
  read(bytes: Buffer, lo: number, hi: number): RequestHeaderOutcome {
    const generation = this.#decoder.generation;
    const cached = this.#cache.find(bytes, lo, hi, generation);
    if (cached !== null) return cached;
    const outcome = this.#decode(bytes, lo, hi);
    if (
      outcome.type === 'request' &&
      outcome.result.ok &&
      (outcome.result.headers.timeoutMs === null || hi - lo <= INDEXED_BYTES_MAX) &&
      this.#decoder.generation === generation
    ) {
      this.#cache.store(bytes, lo, hi, generation, { ...outcome, heldBytes: 0 });
    }
    return outcome;
  }

  #decode(bytes: Buffer, lo: number, hi: number): RequestHeaderOutcome {
    const decoder = this.#decoder;
    if (!decoder.decode(bytes, lo, hi)) return BROKEN;
    if (decoder.isTooLarge) return TOO_LARGE;
    if (decoder.isMalformed || !areFieldsInOrder(decoder.fields)) return MALFORMED;
    const acceptsHttp = this.#handlerOf(HTTP_SERVICE) !== null;
    const result = parseRequestHeaders(decoder.fields, this.peer, acceptsHttp);
    const handler = result.ok ? this.#handlerOf(result.service) : null;
    const heldBytes = result.ok ? metadataBytes(result.headers.metadata) : 0;
    const unaryHandler = this.#unaryHandlerFor(result, handler);
    return { type: 'request', result, handler, unaryHandler, heldBytes };
  }

  /** Who compresses or wants another content type is served as calls are that are opened. */
  #unaryHandlerFor(result: ParsedHeaders, handler: CallHandler | null): UnaryHandler | null {
    if (!result.ok || handler === null) return null;
    if (metadataBytes(result.headers.metadata) > CACHED_METADATA_BYTES_MAX) return null;
    if (result.isGzip || result.contentType !== CONTENT_TYPE) return null;
    return this.#unaryHandlers.get(result.headers, handler);
  }
}

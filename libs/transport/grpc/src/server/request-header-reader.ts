/** Assembles, decodes and validates a client's header blocks. */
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

/** Returns the handler for a full service name, or null. */
export type HandlerOf = (service: string) => CallHandler | null;

/** The result of decoding a header block. */
export type RequestHeaderOutcome =
  | {
      readonly type: 'request';
      readonly result: ParsedHeaders;
      readonly handler: CallHandler | null;
      /** The handler for a request that arrives in one DATA frame, or null if there is none. */
      readonly unaryHandler: UnaryHandler | null;
      /** The memory used by metadata that is not shared with other calls. */
      readonly heldBytes: number;
    }
  /** A field is invalid, which is a stream error (PROTOCOL_ERROR). */
  | { readonly type: 'malformed' }
  | { readonly type: 'too-large' }
  /** HPACK decoding failed, which is a connection error (COMPRESSION_ERROR). */
  | { readonly type: 'broken' };

const MALFORMED: RequestHeaderOutcome = Object.freeze({ type: 'malformed' });
const TOO_LARGE: RequestHeaderOutcome = Object.freeze({ type: 'too-large' });
const BROKEN: RequestHeaderOutcome = Object.freeze({ type: 'broken' });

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

  /** Adds a fragment. Returns false if the block has too many fragments or bytes. */
  collect(bytes: Buffer, lo: number, hi: number): boolean {
    return this.#blocks.collect(bytes, lo, hi);
  }

  /** Decodes the collected fragments. */
  readCollected(): RequestHeaderOutcome {
    const block = this.#blocks.take();
    return this.read(block, 0, block.length);
  }

  /** Decodes the complete block `bytes[lo, hi)`. The caller must have checked its size. */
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

  /** Calls with compression or a different content type are always opened. */
  #unaryHandlerFor(result: ParsedHeaders, handler: CallHandler | null): UnaryHandler | null {
    if (!result.ok || handler === null) return null;
    if (metadataBytes(result.headers.metadata) > CACHED_METADATA_BYTES_MAX) return null;
    if (result.isGzip || result.contentType !== CONTENT_TYPE) return null;
    return this.#unaryHandlers.get(result.headers, handler);
  }
}

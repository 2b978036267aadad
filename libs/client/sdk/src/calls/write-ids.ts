/** The IDs with which this client's writes can be repeated on any endpoint (ADR 31). */
import {
  EMPTY_METADATA,
  type Metadata,
  SequenceWindow,
  TRAILER_SEQUENCE_MAX,
  type TrailerHead,
  WRITE_ID,
  WRITE_TRAILER_BYTES,
  formatSessionUuid,
  setWriteTrailer,
} from '@conclave/base';
import { allocate } from '@conclave/wire';
import { MethodSupport } from './write-forms.js';
import { WriteOrder } from './write-order.js';

class Session extends SequenceWindow {
  readonly #id: string;
  #other = EMPTY_METADATA;
  #withId: Metadata | null = null;

  constructor(startMs: number) {
    super();
    const random = [...crypto.getRandomValues(new Uint32Array(3))];
    const uuid = formatSessionUuid(
      startMs,
      random.map((n) => n.toString(16).padStart(8, '0')).join(''),
    );
    this.#id = `${uuid}/-`;
  }

  override hasCapacity(): boolean {
    return super.hasCapacity() && this.lowest < TRAILER_SEQUENCE_MAX / 2;
  }

  /** Consecutive calls with the same argument return the same object, which a transport encodes once. */
  addTo(metadata: Metadata): Metadata {
    if (this.#withId === null || metadata !== this.#other) {
      this.#withId = new Map(metadata).set(WRITE_ID, this.#id);
      this.#other = metadata;
    }
    return this.#withId;
  }
}

export interface WriteId {
  readonly session: Session;
  readonly sequence: number;
}

export function withWriteId(
  request: Uint8Array,
  { session, sequence }: WriteId,
  head: TrailerHead,
): Uint8Array {
  const message = allocate(request.length + WRITE_TRAILER_BYTES);
  message.set(request);
  setWriteTrailer(message, head, sequence, session.lowest);
  return message;
}

/** The state of this client's writes to one endpoint. */
export class EndpointWrites {
  readonly order = new WriteOrder();
  readonly #methods = new Map<string, MethodSupport>();

  supportOf(path: string): MethodSupport {
    let support = this.#methods.get(path);
    if (support === undefined) this.#methods.set(path, (support = new MethodSupport(path)));
    return support;
  }
}

export class WriteIds {
  #session: Session | null = null;
  /** How far the cluster's clock is ahead of this one. */
  #offsetMs = 0;
  readonly #endpoints = new Map<string, EndpointWrites>();

  /** Release the ID when no further attempt can follow. */
  take(): WriteId {
    if (!this.#session?.hasCapacity()) this.#session = new Session(Date.now() + this.#offsetMs);
    return { session: this.#session, sequence: this.#session.take() };
  }

  /** Ends the session of an ID that the cluster has rejected. `validMs` is the cluster's time. */
  expire({ session }: WriteId, validMs: number): void {
    if (session !== this.#session) return;
    this.#session = null;
    this.#offsetMs = validMs - Date.now();
  }

  at(url: string): EndpointWrites {
    let endpoint = this.#endpoints.get(url);
    if (endpoint === undefined) this.#endpoints.set(url, (endpoint = new EndpointWrites()));
    return endpoint;
  }
}

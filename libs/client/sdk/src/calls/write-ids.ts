/** The IDs with which this client's writes can be repeated on any endpoint (ADR 31). */
import {
  EMPTY_METADATA,
  type Metadata,
  ONCE_SUFFIX,
  SequenceWindow,
  TRAILER_SEQUENCE_MAX,
  WRITE_ID,
  WRITE_ID_UNSUPPORTED,
  WRITE_TRAILER_BYTES,
  Status,
  type StatusCode,
  formatSessionUuid,
  setWriteTrailer,
} from '@conclave/base';
import { allocate } from '@conclave/wire';

/** An upgrade may add the support. */
const UNSUPPORTED_MS = 60_000;
/** The server has the support, and a new cluster enables it moments after its start. */
const NOT_ENABLED_MS = 1_000;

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

export function withWriteId(request: Uint8Array, { session, sequence }: WriteId): Uint8Array {
  const message = allocate(request.length + WRITE_TRAILER_BYTES);
  message.set(request);
  setWriteTrailer(message, sequence, session.lowest);
  return message;
}

/** A transport looks up its headers by path, and would have to hash a new string for each call. */
const ONCE_PATHS: Record<string, string> = {};

export function oncePath(path: string): string {
  return (ONCE_PATHS[path] ??= path + ONCE_SUFFIX);
}

/** Reports whether a server or a proxy has rejected the method that requires a write ID. */
export function rejectsWriteIds(status: StatusCode, message: string): boolean {
  const isFromProxy =
    status === Status.PERMISSION_DENIED && !/^(etcdserver|conclave): /.test(message);
  return status === Status.UNIMPLEMENTED || isFromProxy;
}

export class WriteIds {
  #session: Session | null = null;
  /** How far the cluster's clock is ahead of this one. */
  #offsetMs = 0;
  /** By endpoint, relative to `performance.now()`. */
  readonly #unsupportedUntil = new Map<string, number>();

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

  maySupport(url: string): boolean {
    const untilMs = this.#unsupportedUntil.get(url);
    return (
      untilMs === undefined || (untilMs < performance.now() && this.#unsupportedUntil.delete(url))
    );
  }

  /** `message` is the server's rejection. */
  markUnsupported(url: string, message: string): void {
    const waitMs = message === WRITE_ID_UNSUPPORTED ? NOT_ENABLED_MS : UNSUPPORTED_MS;
    this.#unsupportedUntil.set(url, performance.now() + waitMs);
  }
}

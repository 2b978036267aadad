/** The IDs with which this client's writes can be repeated on any endpoint (ADR 31). */
import { SequenceWindow, Status, type StatusCode, formatSessionUuid } from '@conclave/base';

/** An upgrade may add the support. */
const UNSUPPORTED_MS = 60_000;

class Session extends SequenceWindow {
  readonly uuid: string;

  constructor(startMs: number) {
    super();
    const random = [...crypto.getRandomValues(new Uint32Array(3))];
    this.uuid = formatSessionUuid(
      startMs,
      random.map((n) => n.toString(16).padStart(8, '0')).join(''),
    );
  }
}

export interface WriteId {
  readonly session: Session;
  readonly sequence: number;
}

/** Reports whether a server or a proxy has rejected the method that requires a write ID. */
export function rejectsWriteIds(status: StatusCode, message: string): boolean {
  const isFromProxy =
    status === Status.PERMISSION_DENIED && !/^(etcdserver|conclave): /.test(message);
  return status === Status.UNIMPLEMENTED || isFromProxy;
}

/** The value of the metadata for one attempt. */
export function formatWriteId({ session, sequence }: WriteId): string {
  return `${session.uuid}/${sequence}/${session.lowest}`;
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

  markUnsupported(url: string): void {
    this.#unsupportedUntil.set(url, performance.now() + UNSUPPORTED_MS);
  }
}

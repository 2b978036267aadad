/**
 * The sessions of clients that identify their writes (ADR 31). They have their own table and limits, so that
 * they cannot evict the session of a gateway.
 *
 * A client opens a session with its first write, and chooses the session's start time. The *horizon* is at
 * or after the start of every session that the cluster has forgotten. An unknown session that started
 * after the horizon has therefore never had a write, and any other is rejected.
 */
import type { EngineOp, EngineRow, Index } from '@conclave/base';
import type { RequestHeader } from '@conclave/wire';
import { RowKind, decodeNumbers, encodeNumbers } from './persistence/rows.js';
import { type Admission, type Session, type SessionLimits, Sessions } from './sessions.js';

export const CLIENT_SESSION_LIMITS: SessionLimits = Object.freeze({
  sessionsMax: 10_000,
  windowMax: 4_096,
  responseBytesMax: 16 * 1024,
  sessionBytesMax: 256 * 1024,
  totalBytesMax: 16 * 1024 * 1024,
  totalResponsesMax: 50_000,
});

const HORIZON_KEY = Uint8Array.of(RowKind.CLIENT_SESSION);
const EXPIRED: Admission = Object.freeze({ type: 'rejected', code: 'write-id-expired' });

export class ClientSessions extends Sessions {
  /** 0 in a new cluster and after a recovery, until the next write with an ID. */
  #horizonMs = 0;
  #isHorizonDirty = false;

  constructor(limits = CLIENT_SESSION_LIMITS) {
    super(limits, RowKind.CLIENT_SESSION);
  }

  get horizonMs(): number {
    return this.#horizonMs;
  }

  override isNew(header: RequestHeader): boolean {
    if (!this.#isCurrent(header)) return false;
    const { session, sequence, lowestUnanswered } = header;
    return this.get(session) ? super.isNew(header) : sequence >= 1 && lowestUnanswered <= sequence;
  }

  override admit(header: RequestHeader, index: Index): Admission {
    const isCurrent = this.#isCurrent(header);
    this.#raiseHorizon(this.#horizonFor(header));
    if (!isCurrent) return EXPIRED;
    this.open(header.session, index, { user: header.username, startMs: header.sessionStartMs });
    return super.admit(header, index);
  }

  /** Like `recover`, for members that keep running, so that their start is not a valid horizon. */
  recoverAt(nowMs: number): void {
    this.closeAll();
    this.#raiseHorizon(nowMs);
  }

  /** Ends all sessions, because their writes may have been lost. */
  recover(): void {
    this.closeAll();
    this.#isHorizonDirty ||= this.#horizonMs !== 0;
    this.#horizonMs = 0;
  }

  protected override evicted({ startMs }: Session): void {
    this.#raiseHorizon(startMs);
  }

  #isCurrent(header: RequestHeader): boolean {
    const known = this.get(header.session);
    if (known === undefined) return header.sessionStartMs > this.#horizonFor(header);
    return known.user === header.username && known.startMs === header.sessionStartMs;
  }

  /** Sessions from before a recovery or a restore began before the first member that serves it started. */
  #horizonFor({ memberStartMs }: RequestHeader): number {
    return this.#horizonMs || memberStartMs;
  }

  #raiseHorizon(ms: number): void {
    if (ms <= this.#horizonMs) return;
    this.#horizonMs = ms;
    this.#isHorizonDirty = true;
  }

  override restore(row: EngineRow): string | null {
    if (row.key.length > HORIZON_KEY.length) return super.restore(row);
    const [horizonMs] = decodeNumbers(row.value, 1) ?? [];
    this.#horizonMs = horizonMs ?? 0;
    return horizonMs === undefined ? 'state: invalid session row' : null;
  }

  override reset(): void {
    super.reset();
    this.#horizonMs = 0;
    this.#isHorizonDirty = false;
  }

  override takeOps(ops: EngineOp[]): void {
    super.takeOps(ops);
    if (!this.#isHorizonDirty) return;
    const [row] = this.#horizonRows();
    ops.push(row === undefined ? { type: 'delete', key: HORIZON_KEY } : { type: 'put', ...row });
    this.#isHorizonDirty = false;
  }

  override rows(): EngineRow[] {
    return [...this.#horizonRows(), ...super.rows()];
  }

  #horizonRows(): EngineRow[] {
    return this.#horizonMs === 0
      ? []
      : [{ key: HORIZON_KEY, value: encodeNumbers(this.#horizonMs) }];
  }
}

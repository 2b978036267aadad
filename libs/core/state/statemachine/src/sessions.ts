/**
 * Sessions, which deduplicate retried writes (Raft thesis, section 6.3).
 *
 * A write carries a session ID, a sequence number and the lowest sequence number that still awaits
 * a response. The highest such value seen is the session's mark. Responses below the mark are
 * discarded, and those sequence numbers are rejected permanently. At or above the mark, a new
 * sequence number is applied and its response is stored, and a duplicate gets the stored response.
 * Each write is therefore applied at most once, regardless of order and repetition.
 *
 * A response that contains keys is not stored, because every member would have to read them. The
 * session stores the write's choices instead (`WriteOutcome`), and a duplicate reads it from history.
 *
 * Example, starting with mark 5 and stored responses {5, 7}:
 *
 *     (sequence 6, lowest 5)   applied; stored {5, 6, 7}
 *     (sequence 7, lowest 7)   duplicate; mark 7, stored {7}
 *     (sequence 6, lowest 5)   rejected
 *
 * All of this is deterministic: eviction is by log index, and the limits are the same on every
 * member. Invariants: stored sequence numbers are in [mark, mark + windowMax). `bytes` is the total
 * size of the stored bodies.
 */
import {
  EMPTY_BYTES,
  type EngineOp,
  type EngineRow,
  type Index,
  NumberMap,
  assert,
  assertLe,
  assertLt,
} from '@conclave/base';
import { VarintReader, varintSize, writeVarint } from '@conclave/mvcc';
import { type RequestHeader, type SessionAnswer, SessionRow } from '@conclave/wire';
import type { Footprint } from '@conclave/memory';
import { RowKind, idKey, keyId } from './persistence/rows.js';
import type { ApplyErrorCode, ApplyResult } from './types.js';

/** These limits affect apply results, so they must be the same on every member. */
export interface SessionLimits {
  /** Above this number, the least recently used session is evicted. */
  readonly sessionsMax: number;
  /** The number of sequence numbers that a session tracks, starting at its mark. */
  readonly windowMax: number;
  /** For a larger response, only the revision is stored. */
  readonly responseBytesMax: number;
  /** Total stored bodies per session. Bounds the size of its row. */
  readonly sessionBytesMax: number;
  /** Total stored bodies of all sessions. */
  readonly totalBytesMax: number;
  /** Above this number of stored responses, the least recently used sessions are evicted. */
  readonly totalResponsesMax: number;
}

export const SESSION_LIMITS: SessionLimits = Object.freeze({
  sessionsMax: 10_000,
  windowMax: 4_096,
  responseBytesMax: 16 * 1024,
  sessionBytesMax: 1024 * 1024,
  totalBytesMax: 64 * 1024 * 1024,
  totalResponsesMax: Infinity,
});

/** Empty in the session of a gateway. */
type SessionOwner = Pick<SessionRow, 'user' | 'startMs'>;

export interface Session extends Readonly<SessionOwner> {
  readonly id: bigint;
  mark: number;
  lastIndex: Index;
  bytes: number;
  readonly responses: NumberMap<SessionAnswer>;
}

/** `apply`: the write is new, so apply it and `record` the result. `duplicate`: reuse `result`. */
export type Admission =
  | { readonly type: 'apply' }
  | { readonly type: 'duplicate'; readonly result: ApplyResult; readonly choices?: number[] }
  | { readonly type: 'rejected'; readonly code: ApplyErrorCode };

/** The objects of a session, and of a stored response without its body. */
const SESSION_BYTES = 500;
const RESPONSE_BYTES = 160;

const NEW: Admission = Object.freeze({ type: 'apply' });
const NO_OWNER: SessionOwner = Object.freeze({ user: '', startMs: 0 });

export class Sessions {
  readonly #limits: SessionLimits;
  readonly #rowKind: number;
  /** Least recently used first, unless `#isRestored` is set. */
  #sessions = new Map<bigint, Session>();
  #isRestored = false;
  /** The most recently used session, if it is in `#dirty`. */
  #newest: Session | null = null;
  readonly #dirty = new Set<bigint>();
  #totalBytes = 0;
  #totalResponses = 0;

  constructor(limits: SessionLimits = SESSION_LIMITS, rowKind: number = RowKind.SESSION) {
    this.#limits = limits;
    this.#rowKind = rowKind;
  }

  get size(): number {
    return this.#sessions.size;
  }

  get footprint(): Footprint {
    const heapBytes = SESSION_BYTES * this.size + RESPONSE_BYTES * this.#totalResponses;
    return { heapBytes, nativeBytes: this.#totalBytes };
  }

  /** Opens a session, or marks an open one as recently used. */
  open(id: bigint, index: Index, { user, startMs } = NO_OWNER): void {
    assert(id !== 0n, 'the session ID is not 0');
    const open = this.get(id);
    if (open !== undefined) return this.#use(open, index);
    const responses = new NumberMap<SessionAnswer>();
    this.#use({ id, user, startMs, mark: 1, lastIndex: index, bytes: 0, responses }, index);
    if (this.#sessions.size > this.#limits.sessionsMax) this.#evict();
  }

  /** Closes a session. An unknown ID is ignored. */
  close(id: bigint): void {
    const session = this.get(id);
    if (session === undefined) return;
    this.#totalBytes -= session.bytes;
    this.#totalResponses -= session.responses.size;
    this.#sessions.delete(id);
    if (this.#newest === session) this.#newest = null;
    this.#dirty.add(id);
  }

  /** Comparing a bigint is faster than hashing it, and each write looks up its session several times. */
  protected get(id: bigint): Session | undefined {
    return this.#newest?.id === id ? this.#newest : this.#sessions.get(id);
  }

  protected closeAll(): void {
    for (const [id, session] of this.#sessions) {
      this.evicted(session);
      this.close(id);
    }
  }

  protected evicted(_session: Session): void {}

  /** Reports whether `admit` would let the write be applied, without changing anything. */
  isNew({ session: id, sequence, lowestUnanswered: lowest }: RequestHeader): boolean {
    const session = this.get(id);
    if (session === undefined || lowest > sequence) return false;
    return sequence >= session.mark && !session.responses.has(sequence);
  }

  /** Advances the mark and decides whether the write must be applied. */
  admit(header: RequestHeader, index: Index): Admission {
    const { session: id, sequence, lowestUnanswered: lowest, checksum } = header;
    const session = this.get(id);
    if (session === undefined) return { type: 'rejected', code: 'session-unknown' };
    this.#use(session, index);
    if (lowest > sequence || sequence < 1) return { type: 'rejected', code: 'sequence-too-low' };
    const floor = Math.max(lowest, sequence - this.#limits.windowMax + 1);
    if (floor > session.mark) this.#raise(session, floor);
    if (sequence < session.mark) return { type: 'rejected', code: 'sequence-too-low' };
    const stored = session.responses.get(sequence);
    if (stored === undefined) return NEW;
    if (stored.checksum !== checksum) return { type: 'rejected', code: 'write-id-reused' };
    const duplicate = { type: 'duplicate', result: resultOf(stored) } as const;
    const hasChoices = stored.dropped && stored.body.length > 0;
    return hasChoices ? { ...duplicate, choices: decodeChoices(stored.body) } : duplicate;
  }

  /** Stores the result of a write that was admitted at the same index. */
  record(
    { session: id, sequence, checksum }: RequestHeader,
    index: Index,
    result: ApplyResult,
  ): void {
    const session = this.get(id);
    if (session === undefined) return; // The entry closed its own session.
    assert(session.lastIndex === index, 'a result is recorded at the index of its admission');
    assert(
      sequence >= session.mark && !session.responses.has(sequence),
      'a recorded sequence number is new',
    );
    const body = storedBody(result);
    const keeps = body !== null && this.#canStore(session, body.length);
    const response: SessionAnswer = {
      sequence,
      index,
      revision: result.revision,
      error: result.ok ? '' : result.code,
      body: keeps ? compact(body) : EMPTY_BYTES,
      dropped: result.ok && (!keeps || result.body === null),
      checksum,
    };
    session.responses.set(sequence, response);
    session.bytes += response.body.length;
    this.#totalBytes += response.body.length;
    assertLt(
      session.responses.size,
      this.#limits.windowMax + 1,
      'stored responses are within the window',
    );
    this.#totalResponses++;
    while (this.#totalResponses > this.#limits.totalResponsesMax) this.#evict();
  }

  /** Returns an error message, or null. Throws DecodeError. */
  restore(row: EngineRow): string | null {
    const id = keyId(row.key, 0, 1);
    if (id === null || id === 0n) return 'state: invalid session row';
    const { user, startMs, mark, lastIndex, answers } = SessionRow.decode(row.value);
    const responses = new NumberMap<SessionAnswer>();
    const session: Session = { id, user, startMs, mark, lastIndex, bytes: 0, responses };
    for (const response of answers) {
      if (response.sequence < mark) return 'state: invalid session row';
      session.responses.set(response.sequence, response);
      session.bytes += response.body.length;
    }
    this.#totalBytes += session.bytes;
    this.#totalResponses += responses.size;
    this.#sessions.set(id, session);
    this.#isRestored = true;
    return null;
  }

  reset(): void {
    this.#sessions.clear();
    this.#dirty.clear();
    this.#newest = null;
    this.#totalBytes = this.#totalResponses = 0;
  }

  /** Appends one operation for each session that changed since the last call. */
  takeOps(ops: EngineOp[]): void {
    for (const id of this.#dirty) {
      const key = idKey(this.#rowKind, id);
      const session = this.get(id);
      if (session === undefined) ops.push({ type: 'delete', key });
      else ops.push({ type: 'put', key, value: encodeSession(session) });
    }
    this.#dirty.clear();
    this.#newest = null;
  }

  /** Returns all rows, sorted by ID. */
  rows(): EngineRow[] {
    const all = [...this.#sessions.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    return all.map((session) => ({
      key: idKey(this.#rowKind, session.id),
      value: encodeSession(session),
    }));
  }

  #use(session: Session, index: Index): void {
    assertLe(session.lastIndex, index, 'log indexes do not decrease');
    session.lastIndex = index;
    if (this.#newest === session) return;
    this.#dirty.add(session.id);
    this.#newest = session;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
  }

  /** Closes the least recently used session. */
  #evict(): void {
    if (this.#isRestored) {
      this.#sessions = new Map(
        [...this.#sessions].sort(([, a], [, b]) => a.lastIndex - b.lastIndex),
      );
      this.#isRestored = false;
    }
    const oldest = this.#sessions.values().next().value as Session;
    this.close(oldest.id);
    this.evicted(oldest);
  }

  /** Discards the responses below the new mark. O(min(distance moved, stored responses)). */
  #raise(session: Session, mark: number): void {
    if (mark - session.mark <= session.responses.size) {
      for (let s = session.mark; s < mark; s++) this.#forget(session, s);
    } else {
      for (const { sequence } of session.responses.values()) {
        if (sequence >= mark) break;
        this.#forget(session, sequence);
      }
    }
    session.mark = mark;
  }

  #forget(session: Session, sequence: number): void {
    const response = session.responses.get(sequence);
    if (response === undefined) return;
    session.responses.delete(sequence);
    this.#totalResponses--;
    session.bytes -= response.body.length;
    this.#totalBytes -= response.body.length;
  }

  #canStore(session: Session, bytes: number): boolean {
    const { responseBytesMax, sessionBytesMax, totalBytesMax } = this.#limits;
    if (bytes > responseBytesMax) return false;
    return session.bytes + bytes <= sessionBytesMax && this.#totalBytes + bytes <= totalBytesMax;
  }
}

function encodeSession({ user, startMs, mark, lastIndex, responses: stored }: Session): Uint8Array {
  const answers: SessionAnswer[] = [];
  for (let sequence = mark; answers.length < stored.size; sequence++) {
    const response = stored.get(sequence);
    if (response !== undefined) answers.push(response);
  }
  return SessionRow.encode({ mark, lastIndex, answers, user, startMs });
}

function storedBody(result: ApplyResult): Uint8Array | null {
  if (!result.ok) return result.violation ?? null;
  if (result.body !== null || result.outcome === undefined) return result.body;
  // The count keeps the encoding from being empty.
  const numbers = [result.outcome.choices.length, ...result.outcome.choices];
  const bytes = new Uint8Array(numbers.reduce((size, number) => size + varintSize(number), 0));
  numbers.reduce((at, number) => writeVarint(bytes, at, number), 0);
  return bytes;
}

function decodeChoices(bytes: Uint8Array): number[] {
  const reader = new VarintReader(bytes);
  return Array.from({ length: reader.next() }, () => reader.next());
}

function resultOf(response: SessionAnswer): ApplyResult {
  const { revision, error, dropped, body } = response;
  if (error !== '') {
    const failure = { ok: false, code: error as ApplyErrorCode, revision } as const;
    return body.length === 0 ? failure : { ...failure, violation: body };
  }
  return dropped ? { ok: true, revision, body: null } : { ok: true, revision, body };
}

/** Copies a view, so that a stored response does not keep a larger buffer alive. */
function compact(bytes: Uint8Array): Uint8Array {
  return bytes.byteLength === bytes.buffer.byteLength ? bytes : bytes.slice();
}

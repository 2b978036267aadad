/**
 * A model of the state machine's sessions. Each write has an operation ID, and the model counts how
 * often it is applied. Proposals can be delayed or duplicated, and responses can be lost.
 */
import {
  SEQUENCE_BELOW_MARK,
  SESSION_CLOSE_METHOD,
  SESSION_OPEN_METHOD,
  SESSION_UNKNOWN,
  SESSION_WINDOW,
  SessionMetadata,
  Status,
  type StatusCode,
  assert,
} from '@conclave/base';
import type { FakeMember, MemberCall, MemberService, SeededClock } from './fake-cluster.js';

interface SessionState {
  mark: number;
  readonly responses: Map<number, Uint8Array>;
}

type Outcome = { readonly response: Uint8Array } | { readonly refused: string };

export class SessionModel implements MemberService {
  /** The number of times that each operation was applied. */
  readonly applied = new Map<number, number>();
  readonly sessions = new Map<string, SessionState>();
  revision = 1;
  /** The probability of each failure, per write. */
  faults = { lostResponse: 0, twice: 0, late: 0, rejectedFirst: 0 };
  readonly seenBy = new Map<bigint, number>();
  readonly #clock: SeededClock;

  constructor(clock: SeededClock) {
    this.#clock = clock;
  }

  open(member: FakeMember, call: MemberCall): void {
    call.onMessage = (request) => this.#request(member, call, request);
  }

  #request(member: FakeMember, call: MemberCall, request: Uint8Array): void {
    this.seenBy.set(member.id, (this.seenBy.get(member.id) ?? 0) + 1);
    const { random } = this.#clock;
    if (call.method === SESSION_OPEN_METHOD) return this.#openSession(member, call);
    if (call.method === SESSION_CLOSE_METHOD) {
      this.sessions.delete(call.metadata.get(SessionMetadata.SESSION) as string);
      return this.#reply(call, new Uint8Array(0));
    }
    if (!call.metadata.has(SessionMetadata.SESSION)) {
      // Respond to a read with the member's ID, so that a test can identify the member.
      if (member.hasQuorum) this.#reply(call, Uint8Array.of(Number(member.id)));
      return;
    }
    if (random.chance(this.faults.rejectedFirst)) {
      // The write fails but may still be proposed, so its outcome is unknown to the router.
      if (random.chance(0.5)) this.#propose(call, request, null);
      return call.end(Status.UNAVAILABLE, 'etcdserver: leader changed');
    }
    if (!member.hasQuorum) {
      // The write is proposed when the partition heals, long after the router has left this member.
      if (random.chance(0.5)) this.#clock.after(3_000, () => this.#apply(call, request));
      return;
    }
    const respondTo = random.chance(this.faults.lostResponse) ? null : call;
    const responded = this.#propose(call, request, respondTo);
    // A duplicate proposal. The member responds to whichever is applied first.
    if (random.chance(this.faults.twice)) this.#propose(call, request, respondTo, responded);
  }

  #openSession(member: FakeMember, call: MemberCall): void {
    if (!member.hasQuorum) return;
    const name = call.metadata.get(SessionMetadata.SESSION) as string;
    assert(/^[0-9a-f]{16}$/.test(name), 'session ID must be 16 hex digits');
    if (!this.sessions.has(name)) this.sessions.set(name, { mark: 1, responses: new Map() });
    this.#reply(call, new Uint8Array(0));
  }

  #propose(
    call: MemberCall,
    request: Uint8Array,
    respondTo: MemberCall | null,
    responded = { done: false },
  ): { done: boolean } {
    const late = this.#clock.random.chance(this.faults.late);
    this.#clock.after(late ? this.#clock.between(500, 8_000) : this.#clock.between(1, 15), () => {
      const outcome = this.#apply(call, request);
      if (respondTo === null || responded.done) return;
      responded.done = true;
      if ('response' in outcome) this.#reply(respondTo, outcome.response);
      else respondTo.end(Status.FAILED_PRECONDITION, outcome.refused);
    });
    return responded;
  }

  /**
   * Rejects an unknown session or a sequence number below the mark, and repeats a retained
   * response.
   */
  #apply(call: MemberCall, request: Uint8Array): Outcome {
    const field = (name: string): string => call.metadata.get(name) as string;
    const session = this.sessions.get(field(SessionMetadata.SESSION));
    if (session === undefined) return { refused: SESSION_UNKNOWN };
    const sequence = Number(field(SessionMetadata.SEQUENCE));
    const lowest = Number(field(SessionMetadata.LOWEST));
    assert(lowest >= 1 && lowest <= sequence, 'lowest must be between 1 and the sequence number');
    if (lowest > session.mark) {
      session.mark = lowest;
      for (const retained of session.responses.keys())
        if (retained < lowest) session.responses.delete(retained);
    }
    if (sequence < session.mark) return { refused: SEQUENCE_BELOW_MARK };
    const retained = session.responses.get(sequence);
    if (retained !== undefined) return { response: retained };
    const operation = readId(request);
    this.applied.set(operation, (this.applied.get(operation) ?? 0) + 1);
    this.revision++;
    const response = writeId(this.revision);
    session.responses.set(sequence, response);
    assert(
      session.responses.size <= SESSION_WINDOW,
      'session retains more responses than its window',
    );
    return { response };
  }

  #reply(call: MemberCall, bytes: Uint8Array): void {
    call.send(bytes);
    call.end(Status.OK as StatusCode, '');
  }
}

/** Encodes an operation ID as an unknown field of the real message. */
export function writeId(id: number): Uint8Array {
  return Uint8Array.of(
    0xfa,
    0x01,
    4,
    id & 255,
    (id >> 8) & 255,
    (id >> 16) & 255,
    (id >> 24) & 255,
  );
}

export function readId(bytes: Uint8Array): number {
  return bytes.slice(3, 7).reduce((sum, b, i) => sum + b * 256 ** i, 0);
}

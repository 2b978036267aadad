/**
 * Decides when a member's state is current enough to enforce authentication (ADR 29). A member that
 * joins or restarts applies old entries, and may have missed the one that enabled authentication.
 *
 *     catching-up <-> isolated
 *          |
 *          v
 *        ready
 *
 * - `catching-up`: the member serves no calls.
 * - `ready`: the member has applied the entry with which it published itself in this run, and so
 *   everything that was committed before it started, and the cluster has the feature number that
 *   this release requires. Only now do the client ports open.
 * - `isolated`: a restarted member has found no leader, so it cannot catch up. It serves gateways and
 *   other members from its own state, unless there is a sign that this state lacks authentication, or
 *   that the member was started without its TLS settings.
 */
import type { CallGate } from '@conclave/api';
import type { Probe } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { Cancel, Replica } from '@conclave/replica';
import {
  DecodeError,
  type Entry,
  EntryType,
  RequestField,
  decodeInternalRaftRequest,
} from '@conclave/wire';
import type { PeerScheme } from './peers/peer-scheme.js';

/** In election timeouts: long enough to receive a message from every peer that is running. */
const LEADERLESS_ELECTIONS = 3;
const READ_BYTES_MAX = 1024 * 1024;

export class Readiness implements CallGate {
  readonly #replica: Replica;
  readonly #log: DurableLog;
  readonly #incarnation: bigint;
  readonly #probe: Probe;
  readonly #scheme: Pick<PeerScheme, 'hasLostTls'>;
  readonly #listeners = new Set<() => void>();
  #state: 'catching-up' | 'isolated' | 'ready' = 'catching-up';
  #awaitsAuthentication = false;
  #leaderlessSinceMs: number;
  /** The log has been searched up to this index for an entry that enables authentication. */
  #searchedIndex = 0;
  #enablingIndex = 0;

  constructor(
    replica: Replica,
    opened: { log: DurableLog; incarnation: bigint },
    probe: Probe,
    scheme: Pick<PeerScheme, 'hasLostTls'>,
  ) {
    this.#scheme = scheme;
    this.#probe = probe;
    this.#replica = replica;
    this.#log = opened.log;
    this.#incarnation = opened.incarnation;
    this.#leaderlessSinceMs = replica.nowMs;
    // This also runs before the first entry from a new leader is applied.
    replica.onLeaderChange(() => this.poll());
  }

  get isReady(): boolean {
    return this.#state === 'ready';
  }

  get isOpen(): boolean {
    return this.#state !== 'catching-up';
  }

  onChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Serves no calls without authentication, until the returned function is called. */
  awaitAuthentication(): () => void {
    this.#awaitsAuthentication = true;
    return () => {
      this.#awaitsAuthentication = false;
      this.poll();
    };
  }

  poll(): void {
    if (this.isReady) return;
    const isReady = this.#replica.published && !this.#awaitsAuthentication;
    const state = isReady ? 'ready' : this.#mayServeAlone() ? 'isolated' : 'catching-up';
    if (state === this.#state) return;
    this.#state = state;
    if (state === 'isolated') {
      const fields = { 'applied-index': this.#replica.appliedIndex };
      this.#probe.log('warn', 'found no leader; serving gateways from the local state', fields);
    }
    for (const listener of [...this.#listeners]) listener();
  }

  #mayServeAlone(): boolean {
    const { machine, leaderId, nowMs, electionMs, commitIndex, timeline } = this.#replica;
    if (leaderId !== 0n) {
      this.#leaderlessSinceMs = nowMs;
      // The leader may replace the end of the log.
      this.#searchedIndex = this.#enablingIndex = 0;
    }
    if (nowMs - this.#leaderlessSinceMs < LEADERLESS_ELECTIONS * electionMs) return false;
    const hasBeenReady = machine.members.some((one) => one.incarnation === this.#incarnation);
    if (!hasBeenReady || machine.appliedIndex < commitIndex) return false;
    if (machine.feature < machine.featureMin || this.#scheme.hasLostTls) return false;
    if (machine.auth.enabled) return true;
    if (this.#awaitsAuthentication || timeline.peerCommit > commitIndex) return false;
    return !this.#logEnablesAuthentication();
  }

  /** The stored commit index lags, so an acknowledged entry can look uncommitted after a restart. */
  #logEnablesAuthentication(): boolean {
    const { commitIndex } = this.#replica;
    const { lastIndex } = this.#log;
    const from = Math.max(commitIndex, this.#searchedIndex) + 1;
    // One read per poll, so that a long log does not block the event loop.
    const entries = from > lastIndex ? [] : this.#log.readSync(from, lastIndex + 1, READ_BYTES_MAX);
    for (const entry of entries) {
      this.#searchedIndex = entry.index;
      if (enablesAuthentication(entry)) this.#enablingIndex = entry.index;
    }
    const isComplete = Math.max(commitIndex, this.#searchedIndex) >= lastIndex;
    return !isComplete || this.#enablingIndex > commitIndex;
  }
}

function enablesAuthentication({ type, data }: Entry): boolean {
  if (type !== EntryType.NORMAL) return false;
  try {
    return decodeInternalRaftRequest(data).field === RequestField.AUTH_ENABLE;
  } catch (error) {
    // The first entry of a leader is not a request.
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

/**
 * Keeps a token current while this member is the leader. It publishes after an election and after
 * each membership change, repairs a token that was recreated, and renews the token's expiry. While the
 * cluster has no leader, every member repairs the token.
 *
 * It runs in the background, and the member never waits for it. Failures are logged once and retried.
 */
import type { Clock, Probe } from '@conclave/base';
import { Sleeper } from '../sleeper.js';
import type { ClusterMembership } from '../published-cluster.js';
import { DiscoveryError, DiscoveryUnavailable, type TokenClient } from './join.js';
import {
  type PublishOutcome,
  type PublishPorts,
  claimToken,
  publishMembership,
} from './publish-membership.js';

export interface MembershipPublisherPorts extends Omit<PublishPorts, 'wallMs'> {
  readonly clock: Clock;
  readonly probe: Probe;
  /** Creates a client, which is used until a request fails. It may throw. */
  connect(): TokenClient;
  /**
   * Returns null unless this member is the leader. The member list must be a new object after each
   * change.
   */
  leadership(): { readonly term: number; readonly origin: number; readonly members: object } | null;
  /** Returns the applied membership of a member that has no leader, and otherwise null. */
  leaderlessMembership(): ClusterMembership | null;
}

const POLL_MS = 250;
const FOLLOWER_POLL_MS = 5_000;
/** A recreated token must be repaired before new members bootstrap from it, which takes 3 s. */
const VERIFY_MS = 1_000;
const RETRY_MS_MAX = 30_000;
const RENEW_MS = 10 * 60_000;

const FAILED = 'failed to publish the membership to the discovery token';
const RESET_ADVICE =
  "if this cluster should use the token, stop the other one and delete the token's key _config/cluster";

const DEFAULT_ADVICE =
  'the cluster is not affected, but new members and gateways may find outdated members';

const ADVICE: Partial<Record<FailureCause, string>> = {
  tls: 'check the scheme of the discovery URL, and that this member trusts the CA of the service (NODE_EXTRA_CA_CERTS, or --discovery-cacert for v3 discovery)',
  'no-token':
    'the token has expired or was deleted; create it again under the same name, or remove the discovery flags',
  unsupported:
    'the service does not accept the key _config/cluster; upgrade conclave-discovery, or remove the discovery flags',
};

const CONFLICTS: Partial<Record<PublishOutcome, string>> = {
  superseded: 'a newer cluster uses the token',
  foreign: 'another cluster uses the token',
  unreadable: 'unknown format in the token',
};

export type FailureCause =
  | 'unreachable'
  | 'tls'
  | 'no-token'
  | 'unsupported'
  | 'rejected'
  | 'conflict'
  | 'unreadable';

export type PublisherStatus =
  | { readonly state: 'follower' | 'publishing' | 'published' }
  /** `sinceMs` is the Unix time of the first of this leader's consecutive failures. */
  | { readonly state: 'failing'; readonly cause: FailureCause; readonly sinceMs: number };

/** An unreachable service is not a failure while another one has the membership. */
export function combinedStatus(all: readonly PublisherStatus[]): PublisherStatus | undefined {
  const reached = all.filter((one) => one.state !== 'failing' || one.cause !== 'unreachable');
  const failing = all.filter((one) => one.state === 'failing');
  const [lastLost] = failing.sort((a, b) => b.sinceMs - a.sinceMs);
  return reached.find(({ state }) => state === 'failing') ?? reached[0] ?? lastLost;
}

export class MembershipPublisher {
  readonly #ports: MembershipPublisherPorts;
  readonly #sleeper = new Sleeper();
  #client: TokenClient | null = null;
  /** The leadership at the last attempt. */
  #seen: ReturnType<MembershipPublisherPorts['leadership']> = null;
  /** The publication that was last found to need no write. Only a change of it needs a quorum read. */
  #verified: string | null = null;
  #attemptAtMs = 0;
  #renewAtMs = 0;
  #retryMs = VERIFY_MS;
  #lastWarning = '';
  #status: PublisherStatus = { state: 'follower' };

  /** Starts immediately. */
  constructor(ports: MembershipPublisherPorts) {
    this.#ports = ports;
    void this.#run();
  }

  get status(): PublisherStatus {
    return this.#status;
  }

  /** Must be called when the leader changes, because a follower sleeps. */
  leaderChanged(): void {
    this.#sleeper.wake();
  }

  close(): void {
    this.#sleeper.close();
    this.#disconnect();
  }

  async #run(): Promise<void> {
    const { clock, probe } = this.#ports;
    while (!this.#sleeper.isClosed) {
      const [now, seen] = [this.#ports.leadership(), this.#seen];
      if (
        now?.term !== seen?.term ||
        now?.origin !== seen?.origin ||
        now?.members !== seen?.members
      ) {
        this.#seen = now;
        this.#verified = null;
        this.#attemptAtMs = 0;
        if (now === null) this.#status = { state: 'follower' };
        else if (this.#status.state !== 'failing') this.#status = { state: 'publishing' };
      }
      if (now === null) probe.gauge('conclave_server_discovery_token_conflict', 0);
      const local = now === null ? this.#ports.leaderlessMembership() : null;
      const isFollower = now === null && local === null;
      if (isFollower) this.#disconnect();
      else if (clock.monotonicMs() >= this.#attemptAtMs) {
        const backsOff = await this.#attempt(local);
        this.#retryMs = backsOff ? Math.min(2 * this.#retryMs, RETRY_MS_MAX) : VERIFY_MS;
        this.#attemptAtMs = clock.monotonicMs() + this.#retryMs;
      }
      await this.#sleeper.sleep(isFollower ? FOLLOWER_POLL_MS : POLL_MS);
    }
  }

  /** Returns true after a failure that a restart of the service would not end. */
  async #attempt(local: ClusterMembership | null): Promise<boolean> {
    const { clock, probe } = this.#ports;
    const ports = { ...this.#ports, wallMs: () => clock.wallMs() };
    try {
      const client = (this.#client ??= this.#ports.connect());
      const outcome = await (local === null
        ? this.#publish(client, ports)
        : claimToken(client, local, ports));
      if (outcome === 'published') {
        this.#renewAtMs = clock.monotonicMs() + RENEW_MS;
        probe.log('info', 'published the membership to the discovery token');
      }
      return false;
    } catch (error) {
      // No discovery failure, not even an unreadable certificate, may stop the member.
      const cause = causeOf(error as Error);
      if (local === null) this.#setFailing(cause);
      this.#warn((error as Error).message, ADVICE[cause] ?? DEFAULT_ADVICE);
      this.#disconnect();
      this.#verified = null;
      return cause !== 'no-token' && !(error instanceof DiscoveryUnavailable);
    }
  }

  async #publish(client: TokenClient, ports: PublishPorts): Promise<PublishOutcome> {
    const renew = this.#ports.clock.monotonicMs() >= this.#renewAtMs;
    // A cluster in conflict has nothing to renew.
    const verified = !renew || this.#lastWarning !== '' ? this.#verified : null;
    if (verified !== null && (await client.readPublication?.())?.value === verified)
      return 'unchanged';
    const state = await client.read();
    const value = state.publication?.value;
    if (value === verified) return 'unchanged';
    const outcome = await publishMembership(client, state, renew, ports);
    if (outcome === 'retry') return outcome;
    this.#verified = outcome === 'published' ? null : (value ?? null);
    const conflict = CONFLICTS[outcome];
    this.#ports.probe.gauge('conclave_server_discovery_token_conflict', conflict ? 1 : 0);
    if (conflict === undefined) {
      this.#lastWarning = '';
      this.#status = { state: 'published' };
    } else {
      this.#setFailing(outcome === 'unreadable' ? outcome : 'conflict');
      this.#warn(conflict, RESET_ADVICE);
    }
    return outcome;
  }

  #setFailing(cause: FailureCause): void {
    const status = this.#status;
    const sinceMs = status.state === 'failing' ? status.sinceMs : this.#ports.clock.wallMs();
    this.#status = { state: 'failing', cause, sinceMs };
  }

  #disconnect(): void {
    this.#client?.close();
    this.#client = null;
  }

  #warn(error: string, advice: string): void {
    if (error === this.#lastWarning || this.#sleeper.isClosed) return;
    this.#lastWarning = error;
    this.#ports.probe.log('warn', FAILED, { error, advice });
  }
}

function causeOf(error: Error): FailureCause {
  const code = error instanceof DiscoveryError ? error.code : null;
  if (code === 'size-not-found') return 'no-token';
  // The text of a rejection may contain the token, which can be any word.
  if (code === 'refused' || code === 'bad-size') return 'rejected';
  if (/certificate|\bTLS\b|SSL|--discovery-(ca)?cert/.test(error.message)) return 'tls';
  return code === 'bad-endpoint' ? 'unsupported' : 'unreachable';
}

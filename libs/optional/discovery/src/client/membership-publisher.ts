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
/** A recreated token must be repaired before new members bootstrap from it, which takes 3 s. */
const VERIFY_MS = 1_000;
const RETRY_MS_MAX = 30_000;
const RENEW_MS = 10 * 60_000;

const FAILED = 'failed to publish the membership to the discovery token';
const RESET_ADVICE =
  "if this cluster should use the token, stop the other one and delete the token's key _config/cluster";

const CONFLICTS: Partial<Record<PublishOutcome, string>> = {
  superseded: 'a newer cluster uses the token',
  foreign: 'another cluster uses the token',
  unreadable: 'unknown format in the token',
};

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

  /** Starts immediately. */
  constructor(ports: MembershipPublisherPorts) {
    this.#ports = ports;
    void this.#run();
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
      }
      if (now === null) probe.gauge('conclave_server_discovery_token_conflict', 0);
      const local = now === null ? this.#ports.leaderlessMembership() : null;
      if (now === null && local === null) this.#disconnect();
      else if (clock.monotonicMs() >= this.#attemptAtMs) {
        const backsOff = await this.#attempt(local);
        this.#retryMs = backsOff ? Math.min(2 * this.#retryMs, RETRY_MS_MAX) : VERIFY_MS;
        this.#attemptAtMs = clock.monotonicMs() + this.#retryMs;
      }
      await this.#sleeper.sleep(POLL_MS);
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
      this.#warn((error as Error).message, adviceFor(error));
      this.#disconnect();
      this.#verified = null;
      const isMissing = error instanceof DiscoveryError && error.code === 'size-not-found';
      return !isMissing && !(error instanceof DiscoveryUnavailable);
    }
  }

  async #publish(client: TokenClient, ports: PublishPorts): Promise<PublishOutcome> {
    const renew = this.#ports.clock.monotonicMs() >= this.#renewAtMs;
    const state = await client.read();
    const value = state.publication?.value;
    // A cluster in conflict has nothing to renew.
    if (value === this.#verified && (!renew || this.#lastWarning !== '')) return 'unchanged';
    const outcome = await publishMembership(client, state, renew, ports);
    if (outcome === 'retry') return outcome;
    this.#verified = outcome === 'published' ? null : (value ?? null);
    const conflict = CONFLICTS[outcome];
    this.#ports.probe.gauge('conclave_server_discovery_token_conflict', conflict ? 1 : 0);
    if (conflict === undefined) this.#lastWarning = '';
    else this.#warn(conflict, RESET_ADVICE);
    return outcome;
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

function adviceFor(error: unknown): string {
  const code = error instanceof DiscoveryError ? error.code : null;
  if (code === 'size-not-found') {
    return 'the token has expired or was deleted; create it again under the same name, or remove the discovery flags';
  }
  if (code === 'bad-endpoint') {
    return 'the service does not accept the key _config/cluster; upgrade conclave-discovery, or remove the discovery flags';
  }
  return 'the cluster is not affected, but new members and gateways may find outdated members';
}

/**
 * Keeps a token current while this member is the leader. It publishes after an election and after
 * each membership change, repairs a token that was recreated, and renews the token's expiry.
 *
 * It runs in the background, and the member never waits for it. Failures are logged once and retried.
 */
import type { Clock, Probe } from '@conclave/base';
import { Sleeper } from '../sleeper.js';
import { DiscoveryError, type TokenClient } from './join.js';
import { type PublishPorts, publishMembership } from './publish-membership.js';

export interface MembershipPublisherPorts extends Omit<PublishPorts, 'wallMs'> {
  readonly clock: Clock;
  readonly probe: Probe;
  /** Creates a client for one attempt. It may throw. */
  connect(): TokenClient;
  /**
   * Returns null unless this member is the leader. The member list must be a new object after each
   * change.
   */
  leadership(): { readonly term: number; readonly members: object } | null;
}

const POLL_MS = 500;
/** The interval between reads of the token, and the longest delay between retries. */
const VERIFY_MS = 30_000;
const RENEW_MS = 10 * 60_000;

const FAILED = 'failed to publish the membership to the discovery token';
const RESET_ADVICE = "if this cluster should use the token, delete the token's key _config/cluster";

export class MembershipPublisher {
  readonly #ports: MembershipPublisherPorts;
  readonly #sleeper = new Sleeper();
  /** The leadership at the last attempt. */
  #seen: ReturnType<MembershipPublisherPorts['leadership']> = null;
  #attemptAtMs = 0;
  #renewAtMs = 0;
  #retryMs = POLL_MS;
  #lastWarning = '';

  /** Starts immediately. */
  constructor(ports: MembershipPublisherPorts) {
    this.#ports = ports;
    void this.#run();
  }

  close(): void {
    this.#sleeper.close();
  }

  async #run(): Promise<void> {
    const { clock } = this.#ports;
    while (!this.#sleeper.isClosed) {
      const now = this.#ports.leadership();
      const hasChanged = now?.term !== this.#seen?.term || now?.members !== this.#seen?.members;
      this.#seen = now;
      if (now !== null && (hasChanged || clock.monotonicMs() >= this.#attemptAtMs)) {
        const isDone = await this.#attempt();
        this.#retryMs = isDone ? POLL_MS : Math.min(2 * this.#retryMs, VERIFY_MS);
        this.#attemptAtMs = clock.monotonicMs() + (isDone ? VERIFY_MS : this.#retryMs);
      }
      await this.#sleeper.sleep(POLL_MS);
    }
  }

  /** Returns false if the attempt should be repeated soon. */
  async #attempt(): Promise<boolean> {
    const { clock, probe } = this.#ports;
    let client: TokenClient | null = null;
    try {
      client = this.#ports.connect();
      const renew = clock.monotonicMs() >= this.#renewAtMs;
      const ports = { ...this.#ports, wallMs: () => clock.wallMs() };
      const outcome = await publishMembership(client, renew, ports);
      if (outcome === 'retry') return false;
      if (outcome === 'superseded') this.#warn('a newer cluster uses the token', RESET_ADVICE);
      else if (outcome === 'unreadable') this.#warn('unknown format in the token', RESET_ADVICE);
      else this.#lastWarning = '';
      if (outcome === 'published') {
        this.#renewAtMs = clock.monotonicMs() + RENEW_MS;
        probe.log('info', 'published the membership to the discovery token');
      }
      return true;
    } catch (error) {
      // No discovery failure, not even an unreadable certificate, may stop the member.
      this.#warn((error as Error).message, adviceFor(error));
      return false;
    } finally {
      client?.close();
    }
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

/**
 * Finds the members of a cluster by its token, for who stands beside the cluster (a gateway): reads the
 * token until the cluster is complete, and again whenever no member can be reached. Who is a member later
 * is told by the members themselves.
 *
 * Nothing ends it but `close`: a service that is away, a token that is not there yet or has expired are
 * logged once and asked for again.
 */
import type { Probe } from '@conclave/base';
import { DiscoveryError, DiscoveryUnavailable, type TokenClient } from './join.js';
import { parseRegistration } from '../names.js';
import { Sleeper } from '../sleeper.js';

export interface MemberFinderPorts {
  readonly probe: Probe;
  /** Peer URLs of all who have registered so far, in their order; called again with each look. */
  readonly found: (peerURLs: readonly string[]) => void;
  /** True while some member can be reached. */
  readonly isLinked: () => boolean;
}

const RETRY_MS = [500, 1_000, 2_000, 5_000, 10_000] as const;
/** Between two checks whether the members are still reached. */
const CHECK_INTERVAL_MS = 10_000;

export class MemberFinder {
  readonly #client: TokenClient;
  readonly #ports: MemberFinderPorts;
  readonly #sleeper = new Sleeper();
  #lastLogged = '';

  /** Begins at once. Closes `client` in the end. */
  constructor(client: TokenClient, ports: MemberFinderPorts) {
    this.#client = client;
    this.#ports = ports;
    void this.#find();
  }

  close(): void {
    this.#sleeper.close();
    this.#client.close();
  }

  async #find(): Promise<void> {
    let failed = 0;
    while (!this.#sleeper.isClosed) {
      try {
        const isComplete = await this.#readMembers();
        failed = 0;
        if (isComplete) await this.#waitWhileLinked();
      } catch (error) {
        if (!(error instanceof DiscoveryError) && !(error instanceof DiscoveryUnavailable)) {
          throw error;
        }
        if (this.#sleeper.isClosed) return;
        this.#logOnce('warn', 'failed to find members through discovery', error.message);
        await this.#sleeper.sleep(
          RETRY_MS[Math.min(failed++, RETRY_MS.length - 1)] ?? CHECK_INTERVAL_MS,
        );
      }
    }
  }

  /** One look, and if members are missing, the wait for a change. True: nobody is missing. */
  async #readMembers(): Promise<boolean> {
    const { size, members, index } = await this.#client.read();
    const initialMembers = members.slice(0, size);
    const urls = initialMembers.flatMap(({ value }) => parseRegistration(value)?.peerURLs ?? []);
    if (this.#sleeper.isClosed) return true;
    if (urls.length > 0) {
      this.#logOnce('info', 'found members through discovery', urls.join(','));
      this.#ports.found(urls);
    }
    if (initialMembers.length >= size) return true;
    await this.#client.waitAfter(index);
    return false;
  }

  async #waitWhileLinked(): Promise<void> {
    do await this.#sleeper.sleep(CHECK_INTERVAL_MS);
    while (!this.#sleeper.isClosed && this.#ports.isLinked());
  }

  /** The same thing again is not told again. */
  #logOnce(level: 'info' | 'warn', message: string, detail: string): void {
    const line = `${message} ${detail}`;
    if (line === this.#lastLogged) return;
    this.#lastLogged = line;
    this.#ports.probe.log(level, message, { [level === 'warn' ? 'error' : 'peer-urls']: detail });
  }
}

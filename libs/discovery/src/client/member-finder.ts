/**
 * Finds a cluster's members by its token, for a gateway. It reads the token until the cluster is
 * complete, and again whenever no member is reachable. The gateway learns of later membership
 * changes from the members.
 *
 * It runs until it is closed. An unreachable service and a missing or expired token are logged once
 * and retried.
 */
import type { Probe, LogFields } from '@conclave/base';
import { type NamedUrls, parseRegistration } from '../names.js';
import { parsePublishedCluster } from '../published-cluster.js';
import { Sleeper } from '../sleeper.js';
import {
  DiscoveryError,
  DiscoveryUnavailable,
  type TokenClient,
  type TokenState,
  adviceFor,
} from './join.js';

export interface MemberFinderPorts {
  readonly probe: Probe;
  /** Called after each read. `clusterId` is null until a leader has published its members. */
  readonly found: (peerURLs: readonly string[], clusterId: bigint | null) => void;
  /** Reports whether any member is reachable. */
  readonly isLinked: () => boolean;
}

const RETRY_MS = [500, 1_000, 2_000, 5_000, 10_000] as const;
/** The interval between calls to `isLinked`. */
const CHECK_INTERVAL_MS = 2_000;

export class MemberFinder {
  readonly #client: TokenClient;
  readonly #ports: MemberFinderPorts;
  readonly #sleeper = new Sleeper();
  #lastLogged = '';

  /** Starts immediately, and takes ownership of `client`. */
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
        this.#logOnce('warn', 'failed to find members through discovery', {
          error: error.message,
          ...adviceFor(error),
        });
        await this.#sleeper.sleep(
          RETRY_MS[Math.min(failed++, RETRY_MS.length - 1)] ?? CHECK_INTERVAL_MS,
        );
      }
    }
  }

  /** Returns true if the cluster is complete. Otherwise waits for a change and returns false. */
  async #readMembers(): Promise<boolean> {
    const state = await this.#client.read();
    const { members, clusterId } = tokenMembers(state);
    const urls = members.flatMap(({ peerURLs }) => peerURLs);
    if (this.#sleeper.isClosed) return true;
    if (urls.length > 0) {
      this.#logOnce('info', 'found members through discovery', { 'peer-urls': urls.join(',') });
      this.#ports.found(urls, clusterId);
    }
    if (clusterId !== null || state.members.length >= state.size) return true;
    await this.#client.waitAfter(state.index);
    return false;
  }

  async #waitWhileLinked(): Promise<void> {
    do await this.#sleeper.sleep(CHECK_INTERVAL_MS);
    while (!this.#sleeper.isClosed && this.#ports.isLinked());
  }

  /** Suppresses consecutive duplicates. */
  #logOnce(level: 'info' | 'warn', message: string, fields: LogFields): void {
    const line = `${message} ${JSON.stringify(fields)}`;
    if (line === this.#lastLogged) return;
    this.#lastLogged = line;
    this.#ports.probe.log(level, message, fields);
  }
}

export interface TokenMembers {
  readonly members: readonly NamedUrls[];
  /** Null unless the members are those that a leader published. */
  readonly clusterId: bigint | null;
}

/** Returns the members that the leader last published, or else the initial members so far. */
export function tokenMembers({ size, members, publication }: TokenState): TokenMembers {
  const published = parsePublishedCluster(publication);
  if (published !== null) {
    return { members: published.members, clusterId: BigInt(`0x${published.clusterId}`) };
  }
  const registered = members.slice(0, size).flatMap(({ value }) => parseRegistration(value) ?? []);
  return { members: registered, clusterId: null };
}

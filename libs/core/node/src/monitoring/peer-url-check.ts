import { hexId } from '@conclave/base';
import { SETTINGS_DEFAULT } from '@conclave/member';
import { type PeerReport, sharesUrl } from '@conclave/recovery';
import type { Replica } from '@conclave/replica';
import type { Telemetry } from '@conclave/telemetry';
import type { NodeConfig } from '../config/node-config.js';

const METRIC = 'conclave_server_peer_url_mismatch';
/** A DNS record or a port mapping may appear later. */
const RECHECK_MS = 30_000;

export interface PeerUrlCheckPorts {
  readonly config: Pick<NodeConfig, 'advertisePeerURLs' | 'listenPeerURLs'>;
  readonly probe: Pick<Telemetry, 'log' | 'info' | 'clear'>;
  readonly replica: Replica;
  readonly query: (url: string) => Promise<PeerReport>;
}

/**
 * Warns if the member's registered peer URLs are not in its flags, and do not lead to it either.
 * Neither condition suffices: the flags may be stale or use another name for the address, and a
 * member behind NAT may be unable to connect to itself.
 */
export class PeerUrlCheck {
  readonly #ports: PeerUrlCheckPorts;
  /** Replaced when the registered URLs change. */
  #state = { urls: '', dueMs: 0, hasWarned: false };

  constructor(ports: PeerUrlCheckPorts) {
    this.#ports = ports;
  }

  /** Call this periodically. It never rejects. */
  async poll(nowMs: number): Promise<void> {
    const { config, probe, replica } = this.#ports;
    const urls = replica.machine.members.find(({ id }) => id === replica.memberId)?.peerURLs;
    // While a member replays its log, its member list is historical.
    if (!replica.published || urls === undefined) return;
    if (urls.join() !== this.#state.urls) {
      this.#state = { urls: urls.join(), dueMs: 0, hasWarned: false };
      probe.clear(METRIC);
    }
    const state = this.#state;
    if (nowMs < state.dueMs) return;
    state.dueMs = Number.POSITIVE_INFINITY;
    if (sharesUrl(urls, [...config.advertisePeerURLs, ...config.listenPeerURLs])) return;
    const errors = await Promise.all(urls.map((url) => this.#errorAt(url)));
    if (state !== this.#state) return;
    if (errors.includes(null)) return probe.clear(METRIC);
    if (!state.hasWarned) this.#warn(state.urls, errors.join('; '));
    state.hasWarned = true;
    state.dueMs = nowMs + RECHECK_MS;
  }

  /** Returns null if the URL leads to this member. */
  async #errorAt(url: string): Promise<string | null> {
    const { replica, query } = this.#ports;
    try {
      const { clusterId, memberId } = await query(url);
      const isSelf = clusterId === replica.clusterId && memberId === replica.memberId;
      return isSelf ? null : 'the response does not identify this member';
    } catch (error) {
      return (error as Error).message;
    }
  }

  #warn(registered: string, error: string): void {
    const { config, probe, replica } = this.#ports;
    const isDefault = config.advertisePeerURLs.join() === SETTINGS_DEFAULT.advertisePeerURLs.join();
    const configured = (isDefault ? config.listenPeerURLs : config.advertisePeerURLs)
      .join()
      // The URLs become part of a command, which must not register a wildcard address.
      .replaceAll(/\/\/(0\.0\.0\.0|\[::\]):/g, '//ADDRESS:');
    probe.info(METRIC, { configured_urls: configured });
    probe.log('warn', 'this member cannot reach itself at its registered peer URLs', {
      'registered-peer-urls': registered,
      'configured-peer-urls': configured,
      error,
      advice:
        `restart it with --initial-advertise-peer-urls ${registered} and matching --listen-peer-urls; ` +
        `or run: conclavectl member update ${hexId(replica.memberId)} --peer-urls ${configured}`,
    });
  }
}

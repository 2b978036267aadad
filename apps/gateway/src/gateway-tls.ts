/** A gateway's TLS files, their description for the members, and the cluster's revocations. */
import type { Probe } from '@conclave/base';
import { type NoticeFields, certificatesNotice } from '@conclave/peer-links';
import { Tls } from '@conclave/sockets';
import { NO_REVOCATIONS, type Revocations, mergeRevocations } from '@conclave/wire';
import type { GatewayConfig } from './config.js';

const REFRESH_MS = 2_000;

export class GatewayTls {
  readonly clients: Tls | null;
  readonly peers: Tls | null;
  #notice: NoticeFields = null;
  #refreshedMs = -Infinity;
  #revocations = NO_REVOCATIONS;

  constructor({ clientTls, peerTls, peerTlsAnyServer: anyServer }: GatewayConfig, probe: Probe) {
    this.peers = peerTls ? new Tls(peerTls, { probe, anyServer, label: 'peers' }) : null;
    this.clients = clientTls ? new Tls(clientTls, { probe, label: 'clients' }) : null;
  }

  /** Merges, because a member that is catching up or has been restored may report fewer revocations. */
  add(revocations: Revocations): void {
    const all = mergeRevocations(this.#revocations, revocations);
    if (all === this.#revocations) return;
    this.#revocations = all;
    this.clients?.revokedPeers.set(all);
    this.peers?.revokedPeers.set({ ...all, users: [] });
  }

  disconnect(): boolean {
    return this.clients?.revokedPeers.disconnect() ?? true;
  }

  /** Loads changed files, and updates their metrics. */
  refresh(): void {
    this.#refreshedMs = performance.now();
    this.#notice = certificatesNotice(this.clients, this.peers);
  }

  notice(): NoticeFields {
    if (performance.now() - this.#refreshedMs >= REFRESH_MS) this.refresh();
    return this.#notice;
  }
}

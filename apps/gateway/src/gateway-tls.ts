/** A gateway's TLS files, and their description for the members. */
import type { Probe } from '@conclave/base';
import { type NoticeFields, certificatesNotice } from '@conclave/peer-links';
import { Tls } from '@conclave/sockets';
import type { GatewayConfig } from './config.js';

const REFRESH_MS = 2_000;

export class GatewayTls {
  readonly clients: Tls | null;
  readonly peers: Tls | null;
  #notice: NoticeFields = null;
  #refreshedMs = -Infinity;

  constructor({ clientTls, peerTls, peerTlsAnyServer: anyServer }: GatewayConfig, probe: Probe) {
    this.peers = peerTls ? new Tls(peerTls, { probe, anyServer, label: 'peers' }) : null;
    this.clients = clientTls ? new Tls(clientTls, { probe, label: 'clients' }) : null;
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

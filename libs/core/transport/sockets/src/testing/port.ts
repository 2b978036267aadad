/** A listener with an HTTP/1.1 server for tests. It records log lines and peer identities. */
import {
  type LogFields,
  NO_PROBE,
  type PeerIdentity,
  type Probe,
  type TlsFiles,
} from '@conclave/base';

import { Http1Server } from '../http1-server.js';
import { identityOf } from '../peer-identity.js';
import { PortListener, type PortListenerOptions } from '../port-listener.js';
import { Tls } from '../tls/tls.js';

export interface LogLine {
  readonly message: string;
  readonly fields: LogFields;
}

export class TestPort {
  readonly lines: LogLine[] = [];
  /** The peer of each request. */
  readonly peers: PeerIdentity[] = [];
  readonly probe: Probe = {
    ...NO_PROBE,
    log: (_level, message, fields = {}) => void this.lines.push({ message, fields }),
  };
  readonly #http = new Http1Server({
    handler: (request, response) => {
      this.peers.push(identityOf(request.socket));
      response.end(`${request.method} ${request.url}`);
    },
  });
  readonly #listeners: PortListener[] = [];

  /** Listens on a free loopback port and returns its number. */
  async open(
    tls: TlsFiles | Tls | null,
    options: Partial<PortListenerOptions> = {},
    url = tls === null ? 'http://127.0.0.1:0' : 'https://127.0.0.1:0',
  ): Promise<number> {
    const listener = new PortListener({
      protocols: { http2: null, http1: (socket) => this.#http.accept(socket) },
      tls: tls === null || tls instanceof Tls ? tls : new Tls(tls, { probe: this.probe }),
      probe: this.probe,
      ...options,
    });
    this.#listeners.push(listener);
    return (await listener.listen(url)).port;
  }

  /** The logged reasons for rejected connections. */
  get reasons(): string[] {
    return this.lines
      .filter(({ message }) => message === 'rejected connection')
      .map(({ fields }) => String(fields['error'] ?? fields['reason']));
  }

  async close(): Promise<void> {
    for (const listener of this.#listeners.splice(0)) listener.close();
    await new Promise<void>((done) => this.#http.shutdown(0, done));
  }
}

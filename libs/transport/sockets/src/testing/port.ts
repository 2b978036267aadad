/** A port under test: what it logs, whom it hands on, and a server of HTTP/1.1 behind it. */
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
import { Tls } from '../tls.js';

export interface LogLine {
  readonly message: string;
  readonly fields: LogFields;
}

export class TestPort {
  readonly lines: LogLine[] = [];
  /** Who made the requests. */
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

  /** Listens on a free port of 127.0.0.1; answers its number. */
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

  /** What was said of refused connections. */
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

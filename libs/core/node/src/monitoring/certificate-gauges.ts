/** The metrics for the TLS files of a member and of its gateways. */
import { type LinkHost, gatewayTlsError } from '@conclave/peer-links';
import type { StartContext } from '../start-context.js';

const EXPIRY = 'conclave_server_gateway_certificate_expiry_seconds';
const ERROR = 'conclave_server_gateway_tls_error';
/** For the OTLP export. A scrape always collects. */
const PERIOD_MS = 30_000;

type Context = Pick<StartContext, 'telemetry' | 'clientTls' | 'peerTls'>;

export class CertificateGauges {
  readonly #context: Context;
  readonly #links: Pick<LinkHost, 'gatewayCertificates'>;
  #nextMs = 0;

  constructor(context: Context, links: Pick<LinkHost, 'gatewayCertificates'>) {
    this.#context = context;
    this.#links = links;
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + PERIOD_MS;
    this.collect();
  }

  collect(): void {
    const { telemetry, clientTls, peerTls } = this.#context;
    const [clients, peers] = [clientTls?.refresh() ?? null, peerTls?.refresh() ?? null];
    // Gateways usually share their files, so a signature is verified only once.
    const causes = new Map<string, string>();
    // Gateways on one host may also share their name.
    const expiries = new Map<string, number>();
    telemetry.clear(EXPIRY);
    telemetry.clear(ERROR);
    for (const { gateway, notice } of this.#links.gatewayCertificates()) {
      const key = JSON.stringify(notice);
      const cause = causes.get(key) ?? gatewayTlsError(notice, clients, peers) ?? '';
      causes.set(key, cause);
      if (cause !== '') telemetry.gauge(ERROR, 1, { cause, gateway });
      const expiry = Number(notice['expiry']);
      if (expiry < (expiries.get(gateway) ?? Infinity)) expiries.set(gateway, expiry);
    }
    for (const [gateway, expiry] of expiries) telemetry.gauge(EXPIRY, expiry, { gateway });
  }
}

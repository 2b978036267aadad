/** Keeps docker-compose.yml from publishing a cluster without authentication to other machines. */
import { type Environment, publicationRefusal } from '@conclave/process';
import type { Telemetry } from '@conclave/telemetry';
import type { GatewayConfig } from './config.js';
import { Gateway } from './gateway.js';

/** Throws unless clients need a certificate or a login. Only the members know the latter. */
export async function refuseOpenPublication(
  config: GatewayConfig,
  env: Environment,
  telemetry: Telemetry,
): Promise<void> {
  const refusal = publicationRefusal(env);
  const needsCertificate =
    config.clientTls?.clientCertAuth === true &&
    config.listenClientUrls.every((url) => url.startsWith('https:'));
  if (refusal === null || needsCertificate) return;
  if (!(await Gateway.readsAuthEnabled(config, telemetry))) throw new Error(refusal);
}

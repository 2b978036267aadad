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
  const isEnabled = await Gateway.readsAuthEnabled(config, telemetry);
  if (isEnabled === false) throw new Error(refusal);
  if (isEnabled === null) {
    throw new Error(
      'the gateway is published beyond loopback, and no member has reported whether authentication is enabled. ' +
        'If this update enables TLS, set PUBLISH_WITHOUT_AUTH=true until TLS is required; otherwise, check that the members are healthy and accept this gateway',
    );
  }
}

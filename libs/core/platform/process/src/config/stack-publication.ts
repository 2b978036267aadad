/** The rule for the ports that docker-compose.yml publishes, which its setup and its gateways share. */
import type { Environment } from '../flags/server-settings.js';

/** Returns the error that applies if clients need no credentials, or null. */
export function publicationRefusal(env: Environment): string | null {
  const address = env['STACK_PUBLISH_ADDRESS'] ?? '';
  const isLoopback = /^(|127(\.\d+){3}|\[?::1\]?)$/.test(address);
  if (isLoopback || env['PUBLISH_WITHOUT_AUTH'] === 'true') return null;
  return (
    `PUBLISH_ADDRESS=${address} would give other machines full access, because authentication is off; ` +
    'remove it from .env until you have enabled authentication or deploy/secure.yml, or set ' +
    'PUBLISH_WITHOUT_AUTH=true if every machine that can connect may read and change all keys'
  );
}

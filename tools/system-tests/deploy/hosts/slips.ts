/**
 * An operator's mistakes. Each is either rejected or harmless, or `doctor` names it on every host. The
 * function then corrects it.
 */
import * as assert from 'node:assert/strict';
import { until } from '../engine.js';
import type { Host } from './host.js';
import { type Site, UPDATE } from './site.js';

type Slip = (site: Site, host: Host) => Promise<void>;

const TYPOS = {
  'CONCLAVE_QUOTA_BACKEND_BYTES=4GB': /invalid value "4GB"/,
  'CONCLAVE_QUOTA_BACKEND_BYTE=1000': /BYTE is not a setting/,
  'CONCLAVE_GATEWAY_LOG_LEVEL=quiet': /conclave-gateway: .*quiet/,
  'CONCLAVE_DISCOVERY_MAX_WAITING=many': /conclave-discovery: .*many/,
  'PUBLISH_ADDRESS=10.0.0.99': /not an address of this host/,
  'BACKUP_KEY=secrets/backup.key': /backup\.key/,
  'CONCLAVE_AUTH_TOKEN=jwt,sign-method=ES256,priv-key=/missing': /the member would not start/,
  'LOG_DRIVER=locale': /locale/,
};

function leavesStopped(service: string, finding: (host: Host) => string): Slip {
  return async (site, host) => {
    await host.shell(`docker compose stop ${service}`);
    await site.expectFinding(RegExp(finding(host)));
    assert.match(await host.conclavectl('put probe stopped'), /^OK$/m);
    await host.shell(site.script(UPDATE, 1));
  };
}

export const SLIPS: Readonly<Record<string, Slip>> = {
  async 'mistypes a setting'(site, host) {
    const running = () => host.shell('docker compose ps --quiet --status running');
    const before = await running();
    for (const [line, message] of Object.entries(TYPOS)) {
      await host.shell(`echo ${line} >> .env`);
      await assert.rejects(host.shell(site.script(UPDATE, 1)), message);
      await host.shell("sed -i '$d' .env");
    }
    const hostPath = '-e CONCLAVE_BACKUP_URL=file:///mnt/b -e CONCLAVE_BACKUP_VOLUME=/mnt/b';
    assert.match(
      await host.shell(`docker compose run --rm ${hostPath} check`),
      /use file:...backup/,
    );
    assert.equal(await running(), before);
  },
  'leaves the member stopped': leavesStopped(
    'member',
    ({ number }) => `member-down: .*member-10-0-0-${number}`,
  ),
  'leaves the gateway stopped': leavesStopped('gateway', () => 'gateways-missing'),
  'leaves NATS stopped': leavesStopped('nats', ({ address }) => `service nats on ${address}`),
  'leaves discovery stopped': leavesStopped(
    'discovery',
    ({ address }) => `service discovery on ${address}`,
  ),
  async 'replaces the directory with an old copy'(site, host) {
    await host.shell('rm -r conclave', '.');
    await site.copyTo(host);
    await until('renewal has the new directory', 120, () =>
      host.shell('docker compose exec -T renewal test -e /project/pki'),
    );
  },
  async 'copies the wrong CA'(site, host) {
    await host.shell('mv pki/ca.crt ../ca.crt; cp pki/member.crt pki/ca.crt');
    await assert.rejects(host.shell(site.script(UPDATE, 1)), /ca\.crt/);
    await site.ledger.more(5, 120);
    await host.shell('mv ../ca.crt pki/ca.crt');
  },
};

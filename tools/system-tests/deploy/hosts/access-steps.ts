/** The steps in which certificates are withdrawn, age and are replaced. */
import * as assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { createCertificate, readCertificate, writePair } from '@conclave/certs';
import { withDirectoryLock } from '../../../../apps/cli/src/commands/certs/directory-lock.js';
import { httpGet } from '../../../../apps/e2e/src/testing/process.js';
import { issueCredentials } from '../compose-withdrawal.js';
import { until } from '../engine.js';
import type { Host } from './host.js';
import { type Site, UPDATE } from './site.js';

const KEYLESS = "Keep the CA's key off the hosts";

const daysUntil = (time: Date): number => Math.round((time.getTime() - Date.now()) / 86_400_000);

/** One host issues the certificate, another revokes it, and the workstation never has the list. */
export async function revoke(site: Site): Promise<void> {
  const [first, second, third] = site.hosts as [Host, Host, Host];
  const credentials = await issueCredentials(first, 'app');
  await first.shell('rm -r app');
  assert.deepEqual(await site.portsAccepting(credentials), site.servers());
  await second.shell(`docker compose stop renewal; ${site.script('Withdraw access')}`);
  site.withdrawn.push(credentials);
  await until('every host rejects them', 10, () => site.checkWithdrawn());
  await second.shell('docker compose start renewal');
  await site.startService(third);
  await until('the member has the longer list', 60, () =>
    second.shell('docker compose exec -T member cat /secrets/revoked.crl | cmp - pki/revoked.crl'),
  );
  assert.doesNotMatch(await second.conclavectl('doctor || test $? = 1'), /gateway-tls/);

  const created = await httpGet(`https://${first.address}:8087/new`, {
    ca: site.read('pki/ca.crt'),
  });
  assert.equal(created.status, 400);
  assert.equal(
    await first.shell("docker compose exec -T member sh -c 'id -u; find /secrets -name ca.key'"),
    '1000',
  );
}

/**
 * Moves the expiry of every certificate on the hosts `days` closer. A container has no wall clock of its own,
 * and unlike a changed `Date`, this also applies to OpenSSL and NATS.
 */
async function age(site: Site, keyFile: string, days: number): Promise<void> {
  const ca = {
    certificate: String(site.read('pki/ca.crt')),
    key: fs.readFileSync(keyFile, 'utf8'),
  };
  for (const host of site.hosts) {
    await withDirectoryLock(path.join(host.directory, 'pki'), async () => {
      const find =
        "find \"$PWD/pki\" ../../data/volumes -name '*.crt' ! -name ca.crt ! -path '*/old-ca/*' -exec realpath {} +";
      for (const certFile of (await host.asRoot(find)).split('\n')) {
        const pem = fs.readFileSync(certFile, 'utf8');
        const spec = { ...readCertificate(pem), serial: new X509Certificate(pem).serialNumber };
        const aged = await createCertificate({ ...spec, days: daysUntil(spec.validTo) - days }, ca);
        writePair({ certFile, keyFile: certFile.replace(/crt$/, 'key') }, aged);
      }
    });
  }
}

function expectRenewed(site: Site): Promise<void> {
  return until('every certificate is new', 120, async () => {
    for (const host of site.hosts) {
      const files = await host.asRoot("find ../../data/volumes -name own.crt -o -name 'user*.crt'");
      for (const file of files.split('\n')) {
        const pem = fs.readFileSync(path.join(host.home, 'conclave', file), 'utf8');
        assert.equal(daysUntil(readCertificate(pem).validTo), 365, file);
      }
    }
  });
}

/** No command is run. The last jump passes the expiry, as if the hosts had been switched off. */
export async function twoYears(site: Site): Promise<void> {
  for (const days of [40, 300, 400]) {
    await age(site, path.join(site.original, 'pki/ca.key'), days);
    await expectRenewed(site);
    await site.expectServiceWrites(site.hosts[2] as Host);
  }
  await site.startApplication();
}

export async function replaceCa(site: Site): Promise<void> {
  for (const stage of ['trust', 'issue', 'retire']) {
    await site.onWorkstation(site.script('Replace the CA').replace('trust', stage));
    for (const host of site.hosts) await site.copyTo(host);
    await site.followOnAll('Replace the CA', 1);
    await site.startApplication();
    await site.expectServiceWrites(site.hosts[2] as Host);
  }
}

export async function removeCaKey(site: Site): Promise<void> {
  const renew = site.script(KEYLESS).replace('10.0.0.4', '$&,10.0.0.5');
  site.copiesCaKey = false;
  for (const host of site.hosts) await host.shell('rm pki/ca.key');
  await age(site, path.join(site.original, 'pki/ca.key'), 300);
  await site.expectFinding(/certificate-ends: pki.member.crt expires in 6\d days/);
  await site.onWorkstation(renew);
  for (const host of site.hosts) await site.copyTo(host);
  await expectRenewed(site);
  await site.followOnAll(UPDATE, 1);
  await site.startService(site.hosts[0] as Host);
}

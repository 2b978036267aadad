/** Installs, upgrades and removes the packages in a Debian 12 container that runs systemd. */
import assert from 'node:assert/strict';
import type { BootedContainer } from './container.js';

/** Debian's rpm has no database of the system's packages, so it cannot resolve dependencies. */
const COMMANDS = {
  deb: { install: 'dpkg --install', downgrade: 'dpkg --install', remove: 'dpkg --purge' },
  rpm: {
    install: 'rpm --upgrade --nodeps',
    downgrade: 'rpm --upgrade --oldpackage --nodeps',
    remove: 'rpm --erase --nodeps',
  },
};
const MAIN_PID = 'systemctl show --property MainPID --value conclave-node';
const DATA_CHECKSUMS = 'find /var/lib/conclave -type f -exec sha256sum {} + | sort';
const GET = 'conclavectl get greeting --print-value-only';

/** The container has the packages of the previous release in /old, and those under test in /new. */
export function testLifecycle(container: BootedContainer, format: 'deb' | 'rpm'): void {
  const sh = (script: string): string => container.sh(script);
  const { install, downgrade, remove } = COMMANDS[format];
  const file = {
    deb: 'conclave_*_$(dpkg --print-architecture).deb',
    rpm: 'conclave-[0-9]*.$(uname -m).rpm',
  }[format];

  sh(`${install} /old/${file}`);
  assert.equal(sh(MAIN_PID), '0', 'the installation must not start a member');
  sh(`echo ETCD_NAME=edited >>/etc/default/conclave-node
    systemctl enable --now conclave-node
    conclavectl put greeting hello`);
  const pid = sh(MAIN_PID);
  assert.equal(sh(`stat -c %U /proc/${pid}`), 'conclave');

  const oldVersion = sh('conclave-node --version');
  sh(`${install} /new/${file}`);
  assert.notEqual(sh('conclave-node --version'), oldVersion);
  assert.equal(sh(GET), 'hello');
  assert.equal(sh(MAIN_PID), pid, 'the upgrade must not restart the member');
  assert.equal(sh('systemctl is-enabled conclave-node'), 'enabled');
  assert.equal(sh(`systemctl restart conclave-node; ${GET}`), 'hello');
  assert.match(sh('conclavectl member list'), /\bedited\b/);
  assert.match(sh('cat /etc/default/conclave-node'), /^ETCD_NAME=edited$/m);

  // Until the upgrade is finalized, the previous package can be installed again.
  sh(`conclavectl put upgraded yes; ${downgrade} /old/${file}; systemctl restart conclave-node`);
  assert.equal(sh('conclavectl get upgraded --print-value-only'), 'yes');
  sh(`${install} /new/${file}; systemctl restart conclave-node`);

  const data = sh(`systemctl stop conclave-node; ${DATA_CHECKSUMS}`);
  assert.notEqual(data, '');
  sh(`systemctl start conclave-discovery
    ${remove} conclave
    test ! -e /usr/lib/conclave
    test ! -L /usr/bin/conclavectl
    test ! -L /etc/systemd/system/multi-user.target.wants/conclave-node.service`);
  assert.equal(sh('systemctl is-active conclave-discovery || true'), 'inactive');
  assert.equal(sh(DATA_CHECKSUMS), data);

  sh(`${install} /new/${file}; echo ETCD_NAME=edited >>/etc/default/conclave-node`);
  assert.equal(sh(`systemctl start conclave-node; ${GET}`), 'hello');
  sh(`${remove} conclave; rm -r /var/lib/conclave /var/lib/conclave-discovery`);
}

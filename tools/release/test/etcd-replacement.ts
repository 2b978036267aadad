/** Replaces Debian's etcd with the conclave-etcd package, and starts it with existing configurations. */
import assert from 'node:assert/strict';
import type { BootedContainer } from './container.js';

const PACKAGES = '/new/conclave*_$(dpkg --print-architecture).deb';
const GET = 'etcdctl get greeting --print-value-only';

/** An environment file as Ansible roles for Patroni clusters write it. */
const ENVIRONMENT = `# [Member]
ETCD_NAME="pg1"
ETCD_LISTEN_CLIENT_URLS="https://127.0.0.2:2379,https://127.0.0.1:2379"
ETCD_ADVERTISE_CLIENT_URLS="https://127.0.0.2:2379"
ETCD_LISTEN_PEER_URLS="https://127.0.0.2:2380"
ETCD_INITIAL_ADVERTISE_PEER_URLS="https://127.0.0.2:2380"
ETCD_INITIAL_CLUSTER_TOKEN="etcd-postgres-cluster"
ETCD_INITIAL_CLUSTER="pg1=https://127.0.0.2:2380"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_DATA_DIR="/var/lib/etcd/pg1"
ETCD_ELECTION_TIMEOUT="5000"
ETCD_HEARTBEAT_INTERVAL="1000"
ETCD_INITIAL_ELECTION_TICK_ADVANCE="false"
ETCD_AUTO_COMPACTION_RETENTION="1"
ETCD_ENABLE_V2="true"
ETCD_CERT_FILE="/etc/etcd/tls/server.crt"
ETCD_KEY_FILE="/etc/etcd/tls/server.key"
ETCD_TRUSTED_CA_FILE="/etc/etcd/tls/server.crt"
ETCD_CLIENT_CERT_AUTH="true"
ETCD_PEER_CERT_FILE="/etc/etcd/tls/server.crt"
ETCD_PEER_KEY_FILE="/etc/etcd/tls/server.key"
ETCD_PEER_TRUSTED_CA_FILE="/etc/etcd/tls/server.crt"
ETCD_PEER_CLIENT_CERT_AUTH="true"
ETCD_TLS_MIN_VERSION="TLS1.2"`;

/** A configuration file as guides to Patroni write it. */
const YAML = `name: 'pg1'
initial-cluster-token: PostgreSQL_HA_Cluster_1
initial-cluster-state: new
initial-cluster: pg1=http://127.0.0.2:2380
data-dir: /var/lib/etcd/pg1
initial-advertise-peer-urls: http://127.0.0.2:2380
listen-peer-urls: http://127.0.0.2:2380
advertise-client-urls: http://127.0.0.2:2379
listen-client-urls: http://127.0.0.2:2379`;

/** Only the user etcd can read the key. */
const CREATE_CERTIFICATE = `mkdir -p /etc/etcd/tls; cd /etc/etcd/tls
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pg1 \\
  -addext subjectAltName=IP:127.0.0.2 -keyout server.key -out server.crt
chown etcd server.key; chmod 400 server.key`;
const HTTP = '--endpoints http://127.0.0.2:2379';
const HTTPS = `--endpoints https://127.0.0.2:2379 --cacert /etc/etcd/tls/server.crt \\
  --cert /etc/etcd/tls/server.crt --key /etc/etcd/tls/server.key`;

const CONFIGURATIONS: readonly (readonly [files: Record<string, string>, clientFlags: string])[] = [
  [{ '/etc/etcd/etcd.conf': ENVIRONMENT }, HTTPS],
  [{ '/etc/default/etcd': ENVIRONMENT }, HTTPS],
  [{ '/etc/etcd/etcd.conf.yaml': YAML, '/etc/default/etcd': '# ETCD_NAME="a"' }, HTTP],
  [{ '/etc/etcd/etcd.conf': YAML }, HTTP],
  [
    {
      '/etc/etcd/etcd.yml': YAML,
      '/etc/default/etcd': `DAEMON_ARGS="--config-file='/etc/etcd/etcd.yml'"`,
    },
    HTTP,
  ],
  [
    { '/etc/etcd/etcd.yaml': YAML, '/etc/etcd/etcd.conf': 'ETCD_CONFIG_FILE=/etc/etcd/etcd.yaml' },
    HTTP,
  ],
];

/** Follows "Replace an installed etcd" in the install page, and then returns to etcd. */
export function testReplacement(container: BootedContainer): void {
  const sh = (script: string): string => container.sh(script);
  sh(`apt-get install --yes /etcd/*.deb
    systemctl start etcd
    etcdctl put greeting hello
    etcdctl snapshot save /var/tmp/etcd.snapshot`);
  // Ubuntu 22.04's package does this when it is removed.
  sh('DPKG_MAINTSCRIPT_PACKAGE=etcd-server deb-systemd-helper mask etcd.service');
  assert.match(
    sh(`apt-get install --yes ${PACKAGES} 2>&1`),
    /do not purge the package etcd-server/,
  );
  assert.match(failedStart(container), /conclavectl migrate --from-data-dir/);

  sh(`mv /var/lib/etcd /var/lib/etcd.old
    etcdutl snapshot restore /var/tmp/etcd.snapshot --data-dir /var/lib/etcd/default \\
      --name "$(uname -n)" --initial-cluster "$(uname -n)=http://localhost:2380" \\
      --initial-advertise-peer-urls http://localhost:2380
    chown -R etcd: /var/lib/etcd
    systemctl enable --now etcd`);
  assert.match(sh('etcd --version'), /Conclave/);
  assert.equal(sh(GET), 'hello');

  for (const purge of ['apt-get purge --yes etcd-server', "apt purge --yes '~c'"]) {
    assert.throws(() => sh(purge), /would delete \/var\/lib\/etcd/);
  }
  assert.equal(sh(`systemctl restart etcd; ${GET}`), 'hello');

  testConfigurations(container);

  // The data of Conclave is still there after the removal.
  sh(`apt-get purge --yes conclave-etcd conclave
    test -d /var/lib/etcd/default
    mv /var/lib/etcd /var/lib/etcd.conclave
    mv /var/lib/etcd.old /var/lib/etcd
    apt-get install --yes /etcd/*.deb
    systemctl start etcd`);
  assert.doesNotMatch(sh('etcd --version'), /Conclave/);
  assert.equal(sh(`${GET}; systemctl stop etcd`), 'hello');
}

function testConfigurations(container: BootedContainer): void {
  const configure = (files: Record<string, string>): void => {
    container.sh(`systemctl stop etcd; systemctl reset-failed
      rm -rf /etc/default/etcd /etc/etcd/etcd.* /var/lib/etcd/pg1`);
    for (const [file, text] of Object.entries(files)) {
      container.sh(`cat >${file} <<'END'\n${text}\nEND`);
    }
  };
  container.sh(CREATE_CERTIFICATE);
  for (const [files, flags] of CONFIGURATIONS) {
    configure(files);
    const members = container.sh(`systemctl start etcd
      etcdctl ${flags} put a 1
      test -d /var/lib/etcd/pg1
      etcdctl ${flags} member list`);
    assert.match(members, /started, pg1, https?:\/\/127\.0\.0\.2:2380/);
  }
  configure({ '/etc/etcd/etcd.conf': ENVIRONMENT, '/etc/etcd/etcd.conf.yml': YAML });
  assert.match(failedStart(container), /found etcd settings in several files/);
  configure({});
  assert.match(failedStart(container), /found no etcd settings/);
  for (const unreadable of ['/etc/etcd/etcd.conf', '/etc/etcd']) {
    configure({ '/etc/etcd/etcd.conf': YAML, '/etc/default/etcd': '' });
    container.sh(`chmod 700 ${unreadable}`);
    assert.match(failedStart(container), new RegExp(`user etcd cannot read ${unreadable};`));
  }
}

/** Returns the log. Throws if the service starts. */
function failedStart(container: BootedContainer): string {
  return container.sh(`journalctl --sync; journalctl --quiet --lines 1 --cursor-file /run/cursor >/dev/null
    if systemctl start etcd; then exit 1; fi
    systemctl stop etcd; systemctl reset-failed
    journalctl --sync; journalctl --cursor-file /run/cursor; rm /run/cursor`);
}

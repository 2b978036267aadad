/** The etcd settings that Kubernetes distributions generate must start a member. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { canReusePort } from '@conclave/sockets';
import { loadConfig } from '../../../../../apps/node/src/features.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-distributions-'));
afterAll(() => rmSync(directory, { recursive: true }));
const SUITES = ['ECDSA', 'RSA'].flatMap((key) =>
  ['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'CHACHA20_POLY1305_SHA256'].map(
    (cipher) => `TLS_ECDHE_${key}_WITH_${cipher}`,
  ),
);

const COMMON = `--name=a --data-dir=${directory}/data --initial-cluster=a=https://10.0.0.1:2380
  --initial-advertise-peer-urls=https://10.0.0.1:2380 --listen-peer-urls=https://10.0.0.1:2380
  --advertise-client-urls=https://10.0.0.1:2379 --listen-client-urls=https://[::]:2379
  --client-cert-auth=true --cert-file=s.crt --key-file=s.key --trusted-ca-file=ca.crt
  --peer-client-cert-auth=true --peer-cert-file=p.crt --peer-key-file=p.key --peer-trusted-ca-file=ca.crt`;

test.each(
  Object.entries({
    'kubeadm with etcd 3.5': `--experimental-initial-corrupt-check=true --snapshot-count=10000
      --experimental-watch-progress-notify-interval=5s --listen-metrics-urls=http://127.0.0.1:2381`,
    'kubeadm with etcd 3.6': `--feature-gates=InitialCorruptCheck=true --snapshot-count=10000
      --watch-progress-notify-interval=5s --listen-metrics-urls=http://127.0.0.1:2381`,
    k0s: `--tls-min-version=TLS1.2 --cipher-suites=${SUITES.join()} --log-level=info --enable-pprof=false
      --auth-token=jwt,pub-key=jwt.pub,priv-key=jwt.key,sign-method=RS512,ttl=10m`,
    'Talos with etcd 3.5': `--auto-tls=false --peer-auto-tls=false --initial-cluster-state=new
      --experimental-initial-corrupt-check=true --experimental-compact-hash-check-enabled=true
      --experimental-watch-progress-notify-interval=5s`,
    'Talos with etcd 3.6': `--auto-tls=false --peer-auto-tls=false --watch-progress-notify-interval=5s
      --feature-gates=InitialCorruptCheck=true,CompactHashCheck=true`,
  }),
)('accepts the flags of %s without a warning', (_name, flags) => {
  const args = `${COMMON} ${flags}`.split(/\s+/);
  expect(loadConfig(args, {})).toMatchObject({ type: 'run', warnings: [] });
});

const SECURITY =
  '{cert-file: s.crt, key-file: s.key, client-cert-auth: true, trusted-ca-file: ca.crt}';
const K3S = `
name: a
data-dir: ${directory}/data
initial-advertise-peer-urls: https://10.0.0.1:2380
initial-cluster: a=https://10.0.0.1:2380
initial-cluster-state: new
advertise-client-urls: https://10.0.0.1:2379
listen-client-urls: https://127.0.0.1:2379,https://10.0.0.1:2379
listen-client-http-urls: https://127.0.0.1:2382
listen-metrics-urls: http://127.0.0.1:2381
listen-peer-urls: https://127.0.0.1:2380,https://10.0.0.1:2380
client-transport-security: ${SECURITY}
peer-transport-security: ${SECURITY}
election-timeout: 5000
heartbeat-interval: 500
snapshot-count: 10000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
logger: zap
log-outputs: [stderr]
socket-options: {reuse-address: true, reuse-port: true}
`;

// CI runs this test on Node.js 20, which lacks SO_REUSEPORT, and on Node.js 24, which has it.
test('accepts the config file of k3s and RKE2, with or without SO_REUSEPORT', () => {
  const reusePort = canReusePort();
  const file = join(directory, 'config');
  writeFileSync(file, K3S);
  expect(loadConfig([`--config-file=${file}`], {})).toMatchObject({
    type: 'run',
    config: { reusePort },
    warnings: reusePort ? [] : [expect.stringContaining('--socket-reuse-port has no effect')],
  });
});

const PATRONI = {
  ETCD_NAME: 'pg1',
  ETCD_DATA_DIR: `${directory}/data`,
  ETCD_LISTEN_CLIENT_URLS: 'https://10.0.0.1:2379,http://127.0.0.1:2379',
  ETCD_ADVERTISE_CLIENT_URLS: 'https://10.0.0.1:2379',
  ETCD_LISTEN_PEER_URLS: 'https://10.0.0.1:2380',
  ETCD_INITIAL_ADVERTISE_PEER_URLS: 'https://10.0.0.1:2380',
  ETCD_INITIAL_CLUSTER: 'pg1=https://10.0.0.1:2380',
  ETCD_CERT_FILE: 'server.crt',
  ETCD_KEY_FILE: 'server.key',
  ETCD_TRUSTED_CA_FILE: 'ca.crt',
  ETCD_CLIENT_CERT_AUTH: 'true',
  ETCD_PEER_CERT_FILE: 'server.crt',
  ETCD_PEER_KEY_FILE: 'server.key',
  ETCD_PEER_TRUSTED_CA_FILE: 'ca.crt',
  ETCD_PEER_CLIENT_CERT_AUTH: 'true',
  ETCD_TLS_MIN_VERSION: 'TLS1.2',
};

test('accepts the variables of installers for Patroni, also with the names of etcd 3.3', () => {
  const env = { ...PATRONI, ETCD_CA_FILE: 'ca.crt', ETCD_PEER_CA_FILE: 'ca.crt' };
  expect(loadConfig([], env)).toMatchObject({ type: 'run' });
});

test("accepts the variables of clients, scripts and Kubernetes' Services on an open member", () => {
  const services = [
    'ETCD',
    'ETCD_CLIENT',
    'ETCD_PEER',
    'ETCD_CERT_FILE',
    'ETCD_AUTH_TOKEN',
    'CONCLAVE_GATEWAY',
  ];
  const injected = services.flatMap((name) =>
    ['SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_CLIENT', 'PORT', 'PORT_2379_TCP_ADDR'].map(
      (end) => `${name}_${end}`,
    ),
  );
  const others = `HOST HOSTS CACERT CERT KEY USERNAME PASSWORD CERT_DIR CONF_FILE LOG_FILE PID_FILE
    CLIENT_CERT CLIENT_KEY PEER_HOSTNAME CLIENT_CA_FILE`
    .split(/\s+/)
    .map((name) => `ETCD_${name}`);
  const names = [
    ...injected,
    ...others,
    'CONCLAVE_GATEWAY_CERT_FILE',
    'CONCLAVE_DISCOVERY_KEY_FILE',
  ];
  const env = Object.fromEntries(names.map((name) => [name, 'value']));
  expect(loadConfig([`--data-dir=${directory}/data`], env)).toMatchObject({ type: 'run' });
});

// Many published files have keys that etcd ignores, beside those that give the same protection.
test.each([
  'peer-client-cert-auth: true',
  'auto-tls: true',
  'ca-file: ca.crt',
  'peer-cert-file: s.crt, peer-key-file: s.key, peer-trusted-ca-file: ca.crt',
  'debug: false, log-outputs: [default]',
])('accepts a config file whose TLS sections also have "%s"', (keys) => {
  const file = join(directory, 'published');
  const section = `{cert-file: s.crt, key-file: s.key, trusted-ca-file: ca.crt, ${keys}}`;
  writeFileSync(file, K3S.replaceAll(SECURITY, section));
  expect(loadConfig([`--config-file=${file}`], {})).toMatchObject({ type: 'run' });
});

import { parse, parseDocument } from 'yaml';
import { EtcdPod } from './etcd-pod.js';
import { checkExtraArgs } from './extra-args.js';

const MANIFEST = `metadata:
  labels:
    component: etcd
spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd
    - --initial-advertise-peer-urls=https://b:2380
    - --initial-cluster=a=https://a:2380,b=https://b:2380
    - --initial-cluster-state=existing
    - --listen-metrics-urls=http://127.0.0.1:2381
    - --name=b
    image: old/etcd:3.6.5-0
    livenessProbe: {}
    ports: []
    # A comment of the operator.
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: etcd-data
  volumes:
  - hostPath:
      path: /var/lib/etcd
    name: etcd-data
`;
const image = 'new/etcd:0.1.0';

test('the final manifest differs only in its image', () => {
  expect(new EtcdPod(MANIFEST).withImage(image)).toBe(MANIFEST.replace('old/etcd:3.6.5-0', image));
});

test('the staging pod of a member that joined forms its own cluster, on its own ports', () => {
  const urls = { clientUrl: 'CLIENT', listenPeerUrl: 'PEER' };
  const text = new EtcdPod(MANIFEST).staging({ image, dataDir: 'NEW', snapshot: null, ...urls });
  expect(text).not.toMatch(/Probe|ports|component: etcd$/m);
  expect(parse(text)).toHaveProperty('spec.containers.0.command', [
    'etcd',
    '--initial-advertise-peer-urls=https://b:2380',
    '--name=b',
    '--data-dir=NEW',
    '--initial-cluster=b=https://b:2380',
    '--listen-client-urls=CLIENT',
    '--advertise-client-urls=CLIENT',
    '--listen-peer-urls=PEER',
  ]);
});

test.each([
  ['--name=b', '--wal-dir=/wal', 'sets --wal-dir=/wal'],
  ['ports: []', 'env: [{ name: ETCD_CONFIG_FILE }]', 'sets ETCD_CONFIG_FILE'],
  ['ports: []', 'args: []', 'all flags in its command'],
  [' path: /var/lib/etcd', ' path: /var/lib/restored', 'from the same path on the host'],
])('rejects a manifest in which "%s" is replaced by "%s"', (from, to, error) => {
  expect(() => new EtcdPod(MANIFEST.replace(from, to))).toThrow(error);
});

test("a flag that remains only in kubeadm's configuration prevents the return to etcd", () => {
  const check = (args: string) => () =>
    checkExtraArgs(parseDocument(`etcd: { local: { extraArgs: ${args} } }`), new EtcdPod(MANIFEST));
  for (const args of ['null', '{ name: b }', '[{ name: name, value: b }]'])
    expect(check(args)).not.toThrow();
  for (const args of ['{ name: b, memory-limit: 1GiB }', '[{ name: memory-limit, value: 1GiB }]'])
    expect(check(args)).toThrow('extraArgs has memory-limit, which');
});

/**
 * Lints and renders the Helm chart, and validates its objects with a real API server. No pod runs here;
 * `npm run deploy:test -- --helm` covers that.
 */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { parse, parseAllDocuments } from 'yaml';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ApiServer, RARE_GC } from '../testing/kubernetes/control-plane.js';
import { REPO_ROOT } from '../testing/paths.js';
import {
  type Bundle,
  type CommandResult,
  PREVIOUS_RELEASE,
  type TestProcess,
  bundle,
  bundleRelease,
  run,
  runApp,
  until,
} from '../testing/process.js';

jest.setTimeout(600_000);

// oxlint-disable-next-line typescript/no-explicit-any -- the tests read arbitrary Kubernetes objects
type Manifest = any;

const withHelm = testWithPrograms('helm');
const CHART = join(REPO_ROOT, 'deploy/helm');
const directory = mkdtempSync(join(tmpdir(), 'conclave-helm-'));

/** Every optional feature that needs no custom resource. */
const FULL = {
  members: {
    replicas: 5,
    autoFinalizeAfter: 'never',
    flags: {
      'quota-backend-bytes': 8 * 2 ** 30,
      'election-timeout': 2000,
      'auto-compaction-retention': '1h',
    },
  },
  tls: { enabled: true, extraDnsNames: ['etcd.example.org'], extraIpAddresses: ['192.0.2.1'] },
  auth: { enabled: true },
  access: {
    declaration: { users: { app: { passwordFile: 'app' } } },
    passwordSecret: 'users',
    prune: true,
  },
  backup: {
    url: 's3://bucket/new?region=eu-west-1&path-style=true',
    restoreFrom: 's3://bucket/old',
    maxAge: '72h',
    credentialsSecret: 's3',
    encryptionSecret: 'backup-key',
  },
  feed: { natsUrls: ['nats://a:4222', 'nats://b:4222'], tokenSecret: 'nats' },
  discovery: { enabled: true },
  monitoring: { dashboard: { enabled: true } },
  networkPolicy: { enabled: true, clientsFrom: [{ podSelector: { matchLabels: { a: 'b' } } }] },
};
const OPERATORS = {
  tls: { enabled: true, certManager: { issuerRef: { name: 'ca', kind: 'ClusterIssuer' } } },
  monitoring: {
    serviceMonitor: { enabled: true, labels: { release: 'prometheus' } },
    prometheusRule: { enabled: true },
    dashboard: { enabled: true },
  },
};
const MINIMAL = {
  members: { replicas: 1 },
  gateways: { replicas: 0 },
  serviceAccount: { create: false },
  podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
  tls: { enabled: true, existingSecret: 'mine', clientCertAuth: false },
  auth: { enabled: true, existingSecret: 'etcd', passwordKey: 'etcd-root-password' },
};

afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Adds the values that the chart requires without a cluster. */
function stated(values: Manifest): object {
  const { tls, auth, members = {} } = values;
  const flags = { ...(!members.extraEnv && { 'auto-compaction-retention': 0 }), ...members.flags };
  const open = { tls: { enabled: false, ...tls }, auth: { enabled: false, ...auth } };
  return { ...values, ...open, members: { ...members, flags } };
}

/** Runs Helm without a cluster. */
function helm(values: object, ...args: string[]): Promise<CommandResult> {
  return runHelm(stated(values), ...args);
}

function runHelm(values: object, ...args: string[]): Promise<CommandResult> {
  const file = join(directory, 'values.json');
  writeFileSync(file, JSON.stringify(values));
  const env = { KUBECONFIG: join(directory, 'none'), HOME: directory, ...RARE_GC };
  return run('helm', [...args, '--values', file], { env, timeoutMs: 120_000 });
}

const templates = new Map<string, CommandResult>();

/** Several tests use the same values, and generating certificates is slow. */
async function template(values: object): Promise<CommandResult> {
  const key = JSON.stringify(values);
  const result =
    templates.get(key) ?? (await helm(values, 'template', 'kv', CHART, '--namespace', 'data'));
  templates.set(key, result);
  return result;
}

/** Returns the objects by kind and name, such as `Service/kv-conclave`. */
async function render(values: object): Promise<Record<string, Manifest>> {
  const result = await template(values);
  expect(result).toMatchObject({ code: 0 });
  const documents = parseAllDocuments(result.stdout);
  expect(documents.flatMap(({ errors }) => errors)).toEqual([]);
  const objects = documents.map((document) => document.toJS()).filter(Boolean);
  return Object.fromEntries(objects.map((one) => [`${one.kind}/${one.metadata.name}`, one]));
}

const notes = async (values: object): Promise<string | undefined> =>
  (await helm(values, 'install', 'kv', CHART, '--dry-run=client')).stdout.split('NOTES:')[1];

const jobOf = (objects: Record<string, Manifest>, name: string): Manifest =>
  Object.entries(objects).find(([id]) => id.startsWith(`Job/kv-conclave-${name}`))?.[1];
const containerOf = (workload: Manifest): Manifest => workload.spec.template.spec.containers[0];

withHelm('helm lint accepts the default values and every feature', async () => {
  for (const values of [{}, FULL, OPERATORS, MINIMAL]) {
    expect(await helm(values, 'lint', '--strict', CHART)).toMatchObject({ code: 0 });
  }
});

withHelm(
  'scaling changes no pod template, and a scale-down removes the extra members',
  async () => {
    const [three, five] = [await render({}), await render({ members: { replicas: 5 } })];
    for (const name of ['StatefulSet/kv-conclave', 'Deployment/kv-conclave-gateway']) {
      expect(five[name].spec.template).toEqual(three[name].spec.template);
    }
    const removals = (from: Manifest, to: Manifest): string | undefined => {
      const { env } = containerOf(jobOf(to, 'scale-down'));
      const { valueFrom } = env.find(({ name }: Manifest) => name === 'CONCLAVECTL_REMOVE_MEMBERS');
      return from[`ConfigMap/${valueFrom.configMapKeyRef.name}`].data[
        valueFrom.configMapKeyRef.key
      ];
    };
    expect(removals(five, three)).toBe('kv-conclave-4,kv-conclave-3');
    expect(removals(three, five)).toBe('');
    expect(removals(three, three)).toBe('');
  },
);

withHelm('the Job of a revision without TLS fails only if the cluster requires TLS', async () => {
  const bin = mkdtempSync(join(directory, 'bin-'));
  const script =
    '#!/bin/sh\n[ "$2" != list ] || { [ -n "$PEER" ] && echo "1, started, m, $PEER, https://m, false"; }\n';
  writeFileSync(join(bin, 'conclavectl'), script, { mode: 0o755 });
  const plain = await render({});
  const both = await render({ tls: { enabled: true, allowPlaintext: true } });
  const secure = await render({ tls: { enabled: true } });
  const change = (from: Manifest, to: Manifest, PEER = '') => {
    const { command, env } = containerOf(jobOf(to, 'scale-down'));
    const { name, key } = env.find((one: Manifest) => one.name === 'REQUIRES_TLS').valueFrom
      .configMapKeyRef;
    const REQUIRES_TLS = from[`ConfigMap/${name}`].data[key] ?? '';
    const PATH = `${bin}:${process.env['PATH']}`;
    return run(command[0], command.slice(1), { env: { PATH, REQUIRES_TLS, PEER } });
  };
  expect(await change(secure, plain)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('TLS cannot be turned off'),
  });
  // After a failed upgrade, the members still respond without TLS.
  expect(await change(secure, plain, 'http://m')).toMatchObject({ code: 0 });
  expect(await change(secure, plain, 'https://m')).toMatchObject({ code: 1 });
  expect(await change(secure, both)).toMatchObject({ code: 0 });
  expect(await change(both, plain)).toMatchObject({ code: 0 });
  expect(await change(both, plain, 'http://m')).toMatchObject({ code: 0 });
  // The cluster has required TLS, and was rolled back to both schemes.
  expect(await change(both, plain, 'https://m')).toMatchObject({ code: 1 });
  expect(await change(plain, plain)).toMatchObject({ code: 0 });
});

withHelm(
  'the discovery token admits members.replicas pods, unless the values set a limit',
  async () => {
    const growTo = (objects: Record<string, Manifest>): Manifest =>
      containerOf(objects['StatefulSet/kv-conclave']).env.find(
        ({ name }: Manifest) => name === 'CONCLAVE_GROW_TO',
      );
    const discovery = { enabled: true };
    const five = await render({ discovery, members: { replicas: 5 } });
    const { name, key } = growTo(five).valueFrom.configMapKeyRef;
    expect(five[`ConfigMap/${name}`].data[key]).toBe('5');
    expect(
      growTo(await render({ discovery, members: { flags: { 'grow-to': 5 } } })),
    ).toBeUndefined();
  },
);

withHelm('this release and the previous one accept every flag that the chart passes', async () => {
  await bundleRelease(PREVIOUS_RELEASE);
  const programs = [
    ['StatefulSet/kv-conclave', 'node'],
    ['Deployment/kv-conclave-gateway', 'gateway'],
    ['StatefulSet/kv-conclave-discovery', 'discovery'],
  ] as const;
  const variants = [await render({}), await render(FULL), await render(OPERATORS)];
  for (const [name, program] of programs) {
    const args: string[] = variants.flatMap((one) =>
      one[name] ? containerOf(one[name]).args : [],
    );
    expect(args.length).toBeGreaterThan(3);
    for (const build of [program, `${program}-${PREVIOUS_RELEASE}`] satisfies Bundle[]) {
      const help = (await runApp(build, ['--help'])).stdout.split(/[\s,']+/);
      expect(args.filter((arg) => !help.includes(arg.split('=')[0] as string))).toEqual([]);
    }
  }
});

withHelm(
  'the Job removes extra members that the ConfigMap omits, if it can list them',
  async () => {
    const job = jobOf(await render({ members: { replicas: 1 } }), 'scale-down');
    const [shell, ...args] = containerOf(job).command;
    const bin = mkdtempSync(join(directory, 'bin-'));
    symlinkSync(bundle('cli'), join(bin, 'conclavectl'));
    const cluster = await TestCluster.start({ members: 1, flags: ['--auto-join'] });
    const env = {
      PATH: `${bin}:${process.env['PATH']}`,
      CONCLAVECTL_ENDPOINTS: cluster.endpoints,
    };
    const list = async (): Promise<string> =>
      (await runApp('cli', ['member', 'list'], { env })).stdout;
    try {
      cluster.startMember(await cluster.newMember('kv-conclave-1'));
      await until(
        'the member joins',
        async () => /kv-conclave-1,.*false/.test(await list()),
        60_000,
      );
      expect(await run(shell, args, { env })).toMatchObject({ code: 0 });
      expect(await list()).toMatch(/^\w+, started, m1, .*\n$/);
    } finally {
      await cluster.stop();
    }
    expect(await run(shell, args, { env })).toMatchObject({ code: 0 });
  },
);

withHelm(
  'without a cluster, the values must state TLS, authentication and the retention',
  async () => {
    const error = async (values: object) => (await runHelm(values, 'template', 'kv', CHART)).stderr;
    const retention = 'members.flags.auto-compaction-retention.';
    expect(await error({})).toContain(`set tls.enabled, auth.enabled, ${retention}`);
    expect(await error({})).toContain('also set auth.existingSecret');
    expect(await error({ tls: { enabled: false }, auth: { enabled: false } })).toContain(
      `; set ${retention}`,
    );
  },
);

withHelm('members trust the peer network only by choice', async () => {
  const variable = { name: 'CONCLAVE_PEER_NETWORK_TRUSTED', value: 'true' };
  const networkPolicy = { enabled: true, peerNetworkTrusted: true };
  const envOf = async (values: object) =>
    containerOf((await render(values))['StatefulSet/kv-conclave']).env;
  expect(await envOf({ auth: { enabled: true }, networkPolicy })).toContainEqual(variable);
  expect(await envOf(FULL)).not.toContainEqual(variable);
});

withHelm('the disruption budget keeps a quorum at every size', async () => {
  const budgets = [];
  for (let replicas = 1; replicas <= 9; replicas++) {
    const objects = await render({ members: { replicas } });
    const { spec } = objects['PodDisruptionBudget/kv-conclave-member'];
    expect(spec.unhealthyPodEvictionPolicy).toBe('AlwaysAllow');
    budgets.push(spec.maxUnavailable);
  }
  expect(budgets).toEqual([0, 0, 1, 1, 1, 1, 1, 1, 1]);
});

withHelm('a member waits for quorum before it stops, unless it failed a probe', async () => {
  const objects = await render(FULL);
  const set = objects['StatefulSet/kv-conclave'];
  const { lifecycle, livenessProbe, startupProbe } = containerOf(set);
  const [, , command, script] = lifecycle.preStop.exec.command;
  expect(script).toBe(readFileSync(join(REPO_ROOT, 'deploy/wait-for-quorum.js'), 'utf8'));
  expect(command).toContain('https://127.0.0.1:2380 0.0.0.0:2382');
  expect(objects['NetworkPolicy/kv-conclave'].spec.ingress[0].ports).toContainEqual({ port: 2382 });
  const periods = [set.spec.template.spec, livenessProbe, startupProbe];
  expect(periods.map((one) => one.terminationGracePeriodSeconds)).toEqual([86_400, 20, 20]);
});

withHelm('values become flags, and each file that a flag names is mounted', async () => {
  const objects = await render(FULL);
  const { args, env, envFrom, volumeMounts } = containerOf(objects['StatefulSet/kv-conclave']);
  expect(args).toEqual(
    expect.arrayContaining([
      '--auto-join=true',
      '--quota-backend-bytes=8589934592',
      `--backup-url=${FULL.backup.url}`,
      '--restore-from=s3://bucket/old',
      '--feed-nats=nats://a:4222,nats://b:4222',
    ]),
  );
  expect(env).toContainEqual({ name: 'CONCLAVE_AUTO_FINALIZE_AFTER', value: 'never' });
  const peers = 'kv-conclave-peers.data.svc.cluster.local';
  expect(env).toContainEqual({ name: 'CONCLAVE_PEER_FALLBACK_HOST', value: peers });
  expect(objects['Service/kv-conclave-peers'].spec.publishNotReadyAddresses).toBe(true);
  expect(envFrom).toEqual([{ secretRef: { name: 's3' } }]);
  const mounts = volumeMounts.map(({ mountPath }: Manifest) => mountPath);
  const directories = args.flatMap((arg: string) => /-file=(.*)\//.exec(arg)?.[1] ?? []);
  expect(new Set(directories).size).toBe(4);
  expect(mounts).toEqual(expect.arrayContaining(directories));
});

withHelm('the server certificate covers all names, and the client one is not a peer', async () => {
  const objects = await render(FULL);
  const certificate = (name: string): X509Certificate =>
    new X509Certificate(Buffer.from(objects[`Secret/${name}`].data['tls.crt'], 'base64'));
  const [server, client] = [certificate('kv-conclave-tls'), certificate('kv-conclave-client-tls')];
  const { args } = containerOf(objects['StatefulSet/kv-conclave']);
  const peerName = /--peer-cert-allowed-hostname=(\S+)/.exec(args.join(' '))?.[1] ?? '';
  const member = 'kv-conclave-8.kv-conclave-headless.data.svc.cluster.local';
  for (const host of [
    peerName,
    member,
    'kv-conclave',
    'kv-conclave.data.svc',
    'etcd.example.org',
  ]) {
    expect([host, server.checkHost(host)]).toEqual([host, expect.any(String)]);
  }
  expect(server.checkIP('192.0.2.1')).toBe('192.0.2.1');
  expect(certificate('kv-conclave-user-app').subject).toBe('CN=app');
  expect(client.subject).toBe('CN=root');
  expect(client.checkHost(peerName)).toBeUndefined();
  expect(server.verify(certificate('kv-conclave-ca').publicKey)).toBe(true);
});

withHelm('existing Secrets and cert-manager replace the generated Secrets', async () => {
  const [minimal, managed] = [await render(MINIMAL), await render(OPERATORS)];
  const names = [...Object.keys(minimal), ...Object.keys(managed)];
  expect(names.filter((name) => name.startsWith('Secret/'))).toEqual([]);
  const { spec } = minimal['StatefulSet/kv-conclave'].spec.template;
  expect(spec.volumes).toContainEqual({ name: 'tls', secret: { secretName: 'mine' } });
  expect(spec.securityContext).not.toHaveProperty('runAsUser');
  expect(minimal['Service/kv-conclave'].spec.selector['app.kubernetes.io/component']).toBe(
    'member',
  );
  expect(managed['Certificate/kv-conclave-tls'].spec).toMatchObject({
    secretName: 'kv-conclave-tls',
    issuerRef: OPERATORS.tls.certManager.issuerRef,
    dnsNames: expect.arrayContaining(['*.kv-conclave-headless.data.svc.cluster.local']),
    usages: expect.arrayContaining(['server auth', 'client auth']),
  });
});

withHelm(
  'every declared user gets a certificate of its own, and a rollback applies the declaration',
  async () => {
    const users = { app: {}, App: {}, 'a@b': {}, root: {} };
    const objects = await render({
      tls: OPERATORS.tls,
      auth: { enabled: true },
      access: { declaration: { users }, prune: true },
    });
    const issued = Object.values(objects).filter(({ spec }) =>
      /-user[-.][a-z0-9]+$/.test(spec?.secretName),
    );
    expect(new Set(issued.map(({ spec }) => spec.commonName))).toEqual(
      new Set(['app', 'App', 'a@b']),
    );
    expect(jobOf(objects, 'access').metadata.annotations['helm.sh/hook']).toContain(
      'post-rollback',
    );
  },
);

withHelm(
  'the notes name the Secrets for a restore, and the users without a credential',
  async () => {
    expect(await notes(FULL)).toContain('exec kv-conclave-0 -- conclavectl put greeting hello');
    expect(await notes(FULL)).toContain(
      'get secret backup-key s3 users kv-conclave-root kv-conclave-ca -o',
    );
    const declaration = { authentication: false, users: { app: {} } };
    expect(await notes({ access: { declaration, keepUndeclared: true } })).toContain(
      'no credential for the user app',
    );
  },
);

withHelm('declared users need a choice about authentication and about other users', async () => {
  const declaration = { users: { app: {} } };
  const open = await template({ auth: { enabled: false }, access: { declaration, prune: true } });
  expect(open.stderr).toContain('access.declaration.authentication=false');
  const silent = await template({ ...FULL, access: { declaration } });
  expect(silent.stderr).toContain('access.keepUndeclared=true');
  await render({ access: { declaration: { keys: { a: 'b' } } } });
});

withHelm('the notes warn if no member compacts the history', async () => {
  const warning = 'automatic compaction is off';
  const flag = (value: unknown) => ({ members: { flags: { 'auto-compaction-retention': value } } });
  const extraEnv = [{ name: 'ETCD_AUTO_COMPACTION_RETENTION', value: '1h' }];
  for (const values of [{}, flag(0), flag('0s')]) expect(await notes(values)).toContain(warning);
  for (const values of [flag('10m'), flag(8), { members: { extraEnv } }, STANDBY]) {
    expect(await notes(values)).not.toContain(warning);
  }
});

withHelm('the alerts and the dashboard are those of deploy/observe, for this release', async () => {
  const objects = await render(OPERATORS);
  const source = (file: string): string =>
    readFileSync(join(REPO_ROOT, 'deploy/observe', file), 'utf8');
  const scope = JSON.stringify('namespace="data",service=~"kv-conclave-(headless|gateway)",');
  const withoutScope = (value: unknown): unknown => {
    expect(JSON.stringify(value)).not.toContain('{job=');
    return JSON.parse(JSON.stringify(value).replaceAll(scope.slice(1, -1), ''));
  };
  expect(withoutScope(objects['PrometheusRule/kv-conclave'].spec)).toEqual(
    parse(source('alerts.yml')),
  );
  const dashboard = objects['ConfigMap/kv-conclave-dashboard'].data['data-kv-conclave.json'];
  expect(withoutScope(JSON.parse(dashboard).panels)).toEqual(
    JSON.parse(source('grafana/dashboards/conclave.json')).panels,
  );
  const jobs = parse(source('prometheus.yml')).scrape_configs.map((one: Manifest) => one.job_name);
  for (const component of ['member', 'gateway']) {
    const { metadata, spec } = objects[`ServiceMonitor/kv-conclave-${component}`];
    expect(metadata.labels.release).toBe('prometheus');
    expect(jobs).toContain(spec.endpoints[0].relabelings[0].replacement);
  }
});

const STANDBY = {
  members: { replicas: 1 },
  gateways: { replicas: 0 },
  standby: { of: 'east-0=https://a:2380,east-1=https://b:2380', token: 'east.data' },
};

withHelm('a standby joins the primary, and is ready although it is a learner', async () => {
  const { args, readinessProbe } = containerOf((await render(STANDBY))['StatefulSet/kv-conclave']);
  const flags = [
    '--standby=true',
    `--initial-cluster=${STANDBY.standby.of}`,
    '--initial-cluster-token=east.data',
  ];
  expect(args).toEqual(expect.arrayContaining([...flags, '--auto-join=true']));
  expect(readinessProbe.httpGet.path).toBe('/livez');
});

withHelm.each([
  [{ standby: STANDBY.standby }, 'members.replicas=1'],
  [{ ...STANDBY, fullnameOverride: 'east' }, 'choose another release name'],
  [{ replicaCount: 3 }, 'replicaCount'],
  [{ members: { replicas: 0 } }, 'replicas'],
  [{ members: { flags: { '--name': 'a' } } }, '--name'],
  [{ members: { autoFinalizeAfter: '3 days' } }, 'autoFinalizeAfter'],
  [{ backup: { url: 'bucket/prefix' } }, 'url'],
  [{ fullnameOverride: 'x'.repeat(43) }, 'is not a valid name prefix'],
  [{ tls: { existingSecret: 'a' } }, 'set tls.enabled=true'],
  [{ tls: { ...OPERATORS.tls, existingSecret: 'a' } }, 'choose one'],
  [{ auth: { existingSecret: 'a' } }, 'set auth.enabled=true'],
  [{ auth: { enabled: true } }, 'peerNetworkTrusted=true'],
  [{ auth: { enabled: true }, networkPolicy: { enabled: true } }, 'peerNetworkTrusted=true'],
  [
    { auth: { enabled: true }, tls: { enabled: true, allowPlaintext: true } },
    'peerNetworkTrusted=true',
  ],
  [{ networkPolicy: { peerNetworkTrusted: true } }, 'set networkPolicy.enabled=true'],
])('rejects %j', async (values, message) => {
  expect(await template(values)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(message),
  });
});

testWithPrograms(
  'helm',
  'kube-apiserver',
  'kubectl',
)(
  'an API server accepts the objects as restricted, and upgrades keep the Secrets and the quorum',
  async () => {
    const cluster = await TestCluster.start({ members: 1 });
    const started: TestProcess[] = [];
    try {
      const store = `--etcd-servers=${cluster.members[0]?.clientUrl}`;
      const server = await ApiServer.startWith({ directory, started }, 'api', [store]);
      await server.reported('create', 'namespace', 'data');
      await server.reported(
        'label',
        'namespace/data',
        'pod-security.kubernetes.io/warn=restricted',
      );
      for (const values of [{}, FULL, MINIMAL]) {
        const file = join(directory, 'objects.yaml');
        writeFileSync(file, (await template(values)).stdout);
        const strict = ['--dry-run=server', '--validate=strict', '--warnings-as-errors'];
        await server.reported('create', '-f', file, ...strict);
      }
      await checkRepeatedApply(server);
      await checkDefaults(server);
      await checkReinstallation(server);
      await checkUpgrades(server);
      await checkAdvertising(server);
      await checkUnsafeRestarts(server);
    } finally {
      await Promise.all(started.map((process) => process.stop()));
      await cluster.stop();
    }
  },
);

function upgrade(values: object, ...flags: string[]): Promise<CommandResult> {
  return upgradeRelease('kv', values, ...flags);
}

function upgradeRelease(name: string, values: object, ...flags: string[]): Promise<CommandResult> {
  const target = ['--kubeconfig', join(directory, 'api/kubeconfig'), '--namespace', 'data'];
  // kubectl validates the objects. Helm would download and parse the API's schema at every call.
  const options = ['--no-hooks', '--disable-openapi-validation', ...target, ...flags];
  return runHelm(values, 'upgrade', '--install', name, CHART, ...options);
}

/** `helm template | kubectl apply` must accept a change, and run the access Job again when it is undone. */
async function checkRepeatedApply(server: ApiServer): Promise<void> {
  const file = join(directory, 'objects.yaml');
  for (const tag of ['first', 'second', 'first']) {
    const values = { ...MINIMAL, access: FULL.access, image: { tag } };
    writeFileSync(file, (await helm(values, 'template', 'applied', CHART)).stdout);
    expect(await server.reported('apply', '-f', file, '--validate=false')).toMatch(
      /job.batch.applied-conclave-access\S* created/,
    );
  }
}

/** A new release is closed, and no upgrade or reinstallation changes that or the opposite silently. */
async function checkDefaults(server: ApiServer): Promise<void> {
  const settingsAfter = async (name: string, values: object): Promise<string[]> => {
    expect(await upgradeRelease(name, values)).toMatchObject({ code: 0 });
    const args = await server.reported(
      'get',
      '-n',
      'data',
      `statefulset/${name}-conclave`,
      '-o',
      'jsonpath={..args}',
    );
    return (
      args.match(/(?<=--)(client-cert-auth|root-password-file|auto-compaction-retention=\w+)/g) ??
      []
    );
  };
  const closed = ['auto-compaction-retention=1h', 'client-cert-auth', 'root-password-file'];
  expect(await settingsAfter('new', {})).toEqual(closed);
  expect(await settingsAfter('new', {})).toEqual(closed);

  const extraEnv = [{ name: 'ETCD_AUTO_COMPACTION_RETENTION', value: '0' }];
  expect(await settingsAfter('open', stated({ members: { extraEnv } }))).toEqual([]);
  expect(await settingsAfter('open', {})).toEqual([]);

  await createClaim(server, 'data-kept-conclave-0');
  expect((await upgradeRelease('kept', {})).stderr).toContain("the members' volumes exist");
  const restored = await upgradeRelease('restored', { backup: { restoreFrom: 's3://bucket/old' } });
  expect(restored.stderr).toContain('continues the data of another cluster');
}

async function createClaim(server: ApiServer, name: string): Promise<void> {
  const file = join(directory, 'claim.json');
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const metadata = { name, namespace: 'data' };
  writeFileSync(
    file,
    JSON.stringify({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec }),
  );
  await server.reported('create', '-f', file);
}

/** While a volume of an uninstalled release exists, values with which its cluster cannot resume are refused. */
async function checkReinstallation(server: ApiServer): Promise<void> {
  const closed = { tls: { enabled: true }, auth: { enabled: true } };
  const error = async (values: object): Promise<string> => {
    const { stderr } = await upgradeRelease('again', stated(values), '--dry-run=server');
    return /^Error: .*/ms.exec(stderr)?.[0] ?? '';
  };
  expect(await upgradeRelease('again', {})).toMatchObject({ code: 0 });
  const target = ['--kubeconfig', join(directory, 'api/kubeconfig'), '--namespace', 'data'];
  const env = { HOME: directory, ...RARE_GC };
  expect(await run('helm', ['uninstall', 'again', ...target], { env })).toMatchObject({ code: 0 });
  expect(await error({ members: { replicas: 1 } })).toBe('');

  await createClaim(server, 'data-again-conclave-2');
  const password = 'auth.enabled=true with the root password in the Secret again-conclave-root';
  for (const [values, message] of [
    [{}, `needs tls.enabled=true and ${password}`],
    [{ ...closed, members: { replicas: 1 } }, 'needs members.replicas=3.'],
    [{ ...closed, auth: { enabled: true, existingSecret: 'other' } }, `needs ${password}`],
    [{ ...closed, clusterDomain: 'other.local' }, 'clusterDomain cannot change'],
  ] as const) {
    expect(await error(values)).toContain(message);
  }
  expect(await error({ ...closed, members: { replicas: 5 } })).toBe('');
}

/** The release has been installed, and upgraded since. */
async function checkAdvertising(server: ApiServer): Promise<void> {
  const gateways = ['-n', 'data', 'deployment/kv-conclave-gateway'];
  const variable = 'CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS';
  expect(await server.reported('get', ...gateways, '-o', 'json')).toContain(variable);
  // A release without the annotation must keep its behavior.
  await server.reported('annotate', ...gateways, 'conclave/advertises-');
  const upgraded = await upgrade(FULL, '--dry-run=server');
  for (const { stdout } of [upgraded, await template({})]) {
    expect(stdout).toContain('conclave-gateway');
    expect(stdout).not.toContain(variable);
  }
}

/** No controller runs, so this function writes the status of the StatefulSet. */
async function checkUnsafeRestarts(server: ApiServer): Promise<void> {
  const set = ['-n', 'data', 'statefulset/kv-conclave'];
  const setReady = (readyReplicas: number): Promise<string> => {
    const status = JSON.stringify({ status: { replicas: 3, readyReplicas } });
    return server.reported('patch', ...set, '--subresource=status', '--type=merge', '-p', status);
  };
  const error = async (members: object, tag = ''): Promise<string | undefined> => {
    const values = { ...FULL, image: { tag }, members: { ...FULL.members, ...members } };
    return /^Error: .*/ms.exec((await upgrade(values, '--dry-run=server')).stderr)?.[0];
  };
  expect(await upgrade({ ...FULL, members: { ...FULL.members, replicas: 3 } })).toMatchObject({
    code: 0,
  });
  await setReady(2);
  expect(await error({ replicas: 3 }, 'next')).toBeUndefined();
  expect(await error({ replicas: 2 })).toBeUndefined();
  expect(await error({ replicas: 2 }, 'next')).toContain('a cluster of 2 has no quorum');
  expect(await error({ replicas: 2, allowDowntime: true }, 'next')).toBeUndefined();
  // "Upgrade with downtime" in the guide.
  await server.reported('delete', ...set);
  expect(await upgrade({ image: { tag: 'next' } }, '--reuse-values')).toMatchObject({
    code: 0,
  });
  expect(await server.reported('get', ...set, '-o', 'jsonpath={.spec.replicas} {..image}')).toMatch(
    /^3 .*:next/,
  );
}

async function checkUpgrades(server: ApiServer): Promise<void> {
  const secretsAfter = async (values: object): Promise<Record<string, unknown>> => {
    expect(await upgrade(values)).toMatchObject({ code: 0 });
    const ours = ['-n', 'data', '-l', 'app.kubernetes.io/instance=kv'];
    const { items } = JSON.parse(await server.reported('get', 'secrets', ...ours, '-o', 'json'));
    return Object.fromEntries(
      items.map((one: Manifest) => [one.metadata.name, JSON.stringify(one.data)]),
    );
  };
  const first = await secretsAfter(FULL);
  expect(Object.keys(first)).toHaveLength(6);
  expect(await secretsAfter({ ...FULL, members: { replicas: 3 } })).toEqual(first);
  const renewed = await secretsAfter({ ...FULL, tls: { ...FULL.tls, revision: 2 } });
  expect(Object.keys(first).filter((name) => renewed[name] !== first[name])).toEqual([
    'kv-conclave-client-tls',
    'kv-conclave-tls',
    'kv-conclave-user-app',
  ]);
  const withoutTls = await upgrade({ tls: { enabled: false } });
  expect(withoutTls.stderr).toContain('TLS cannot be turned off');
}

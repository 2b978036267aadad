/** Runs every command and flag that reads a file with a pipe, which can be read only once. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import {
  type CommandResult,
  TestProcess,
  bundle,
  healthy,
  run,
  until,
} from '../testing/process.js';

const PIPES = ['<(…)', 'a FIFO', '/dev/stdin', '-'] as const;
type Pipe = (typeof PIPES)[number];

let cluster: TestCluster;
let url = '';

const at = (name: string): string => join(cluster.directory, name);
const cli = `"${process.execPath}" "${bundle('cli')}"`;

/**
 * Returns a bash command in which each `@NAME` is a pipe with the content of that file. `$OUT` is a
 * path that does not exist.
 */
async function withPipes(line: string, pipe: Pipe): Promise<string> {
  const scratch = mkdtempSync(at('run-'));
  let redirect = '';
  const words = [];
  for (const word of line.split(' ')) {
    const name = word.slice(1);
    if (!word.startsWith('@')) words.push(word);
    else if (pipe === '<(…)') words.push(`<(cat ${name})`);
    else if (pipe === 'a FIFO') {
      const fifo = join(scratch, String(words.length));
      await run('mkfifo', [fifo]);
      cluster.started.push(new TestProcess('dd', [`if=${at(name)}`, `of=${fifo}`]));
      words.push(fifo);
    } else {
      redirect = `< <(cat ${name})`;
      words.push(pipe);
    }
  }
  return `cd ${cluster.directory}; OUT=${scratch}/out; exec ${words.join(' ')} ${redirect}`;
}

async function ctl(line: string, pipe: Pipe = '<(…)'): Promise<CommandResult> {
  const env = {
    URL: url,
    PEER_URL: cluster.members[0]?.peerUrl ?? '',
    BACKUP: `file://${at('archive')}`,
    ETCDCTL_ENDPOINTS: url,
    ETCDCTL_CACERT: 'ca.crt',
    ETCDCTL_CERT: 'client.crt',
    ETCDCTL_KEY: 'client.key',
  };
  return run('bash', ['-c', await withPipes(`${cli} ${line}`, pipe)], { env, timeoutMs: 30_000 });
}

async function ok(line: string, pipe?: Pipe): Promise<string> {
  const { code, stdout, stderr } = await ctl(line, pipe);
  expect({ line, code, stderr }).toMatchObject({ code: 0 });
  return stdout;
}

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 1,
    tls: 'per-process',
    flags: ['--bcrypt-cost=4'],
    before: async ({ directory, members: [member] }) => {
      writeFileSync(join(directory, 'backup.key'), randomBytes(32).toString('base64'));
      if (member === undefined) return;
      member.flags = [
        `--backup-url=file://${directory}/archive`,
        `--backup-key-file=${directory}/backup.key`,
      ];
    },
  });
  url = cluster.members[0]?.clientUrl ?? '';
  for (const key of ['app/a', 'app/b']) await ok(`put ${key} good`);
  await ok('snapshot save backup.db');
  await ok('export app/ --prefix >app.jsonl');
  writeFileSync(at('value'), 'piped');
  writeFileSync(at('change.txt'), '\nput txn piped\n\n\n');
  writeFileSync(at('password'), 'secret\n');
  writeFileSync(at('access.yml'), 'keys: { initial: piped }\n');
  writeFileSync(at('member.yml'), 'name: piped\ndata-dir: piped.etcd\n');
  await until('the continuous backup has both keys', async () => {
    const { stdout } = await ctl(
      'backup verify --from $BACKUP --backup-key-file backup.key -w json',
    );
    return /evision": ?3\b/.test(stdout);
  });
});
afterAll(() => cluster?.stop());

/** Each has one input, and a pattern for its output. */
const ARGUMENTS: readonly (readonly [string, RegExp])[] = [
  ['snapshot status @backup.db', /^[\da-f]+, 3, /],
  ['snapshot restore @backup.db --data-dir $OUT', /revision 3\b/],
  ['etcdutl snapshot status @backup.db', /^[\da-f]+, 3, /],
  ['etcdutl snapshot restore @backup.db --data-dir $OUT', /revision 3\b/],
  ['etcdutl hashkv @backup.db', /^\d+, 3, /],
  ['recover restore @backup.db -- --data-dir $OUT', /revision 3\b/],
  ['apply @access.yml --dry-run', /\+ key initial/],
  ['import @app.jsonl --delete-others', /^0 keys written, 2 unchanged\n$/],
];

const TLS = '--cacert @ca.crt --cert @client.crt --key @client.key';
const tlsOf = (prefix: string): string => TLS.replaceAll('--', `--${prefix}-`);
const KEY = '--from $BACKUP --backup-key-file @backup.key';

const FLAGS: readonly (readonly [string, RegExp])[] = [
  ['put put < @value', /^OK/],
  ['txn < @change.txt', /^SUCCESS/],
  ['user add $RANDOM$RANDOM --interactive=false < @password', /created/],
  [`get app/a ${TLS}`, /good/],
  [`etcdctl endpoint status --cluster ${TLS}`, /^https:/],
  [`snapshot save $OUT ${TLS}`, /Snapshot saved/],
  [`apply access.yml --dry-run ${TLS}`, /\+ key initial/],
  [`doctor ${TLS}`, /m1/],
  [`doctor --peer-urls $PEER_URL ${tlsOf('peer')}`, /m1/],
  [`doctor ${KEY}`, /m1/],
  [`backup list ${KEY}`, /timeline/i],
  [`backup check ${KEY}`, /ok/],
  [`backup verify ${KEY}`, /verified/],
  [`backup rekey ${KEY}`, /no object needs another key/],
  [`backup restore ${KEY} --data-dir $OUT`, /revision \d/],
  [`rollback app/ --to-revision 2 --dry-run ${KEY}`, /would be restored/],
  ['recover restore $BACKUP --backup-key-file @backup.key -- --data-dir $OUT', /revision \d/],
  ['recover restore backup.db -- --config-file @member.yml', /revision 3\b/],
];

const MIRROR = `make-mirror $URL --prefix app/ --dest-prefix mirror/ ${tlsOf('dest')}`;

describe.each(PIPES)('%s', (pipe) => {
  const rows = pipe === '<(…)' || pipe === 'a FIFO' ? [...ARGUMENTS, ...FLAGS] : ARGUMENTS;
  test.each(rows)('%s', async (line, output) => {
    const { code, stdout, stderr } = await ctl(line, pipe);
    // The exit code of doctor is 1 for any warning about the cluster.
    const codes = line.startsWith('doctor') ? [0, 1] : [0];
    expect({ stderr, stdout, succeeded: codes.includes(code ?? -1) }).toEqual({
      stderr: expect.not.stringMatching(/Error/),
      stdout: expect.stringMatching(output),
      succeeded: true,
    });
  });
});

test('the tables cover every FILE flag in the reference', () => {
  const page = readFileSync(join(REPO_ROOT, 'docs/reference/flags.md'), 'utf8');
  const section = page.slice(page.indexOf('\n## conclavectl'));
  const lines = [...[...ARGUMENTS, ...FLAGS].map(([line]) => line), MIRROR].join('\n');
  const names = [...section.matchAll(/(--[\w-]+) FILE\b/g)];
  const missing = new Set(
    names.map(([, name]) => name).filter((name) => !lines.includes(`${name} @`)),
  );
  // This flag names an output.
  expect(missing).toEqual(new Set(['--snapshot']));
});

test('make-mirror reads the certificates of both clusters from pipes', async () => {
  const command = await withPipes(`${cli} ${MIRROR} --endpoints $URL ${TLS}`, '<(…)');
  const mirror = new TestProcess('bash', ['-c', command], { URL: url });
  cluster.started.push(mirror);
  await until('the keys are mirrored', async () => {
    if (mirror.exit !== null) throw new Error(mirror.output);
    return (await ok('get mirror/b')) !== '';
  });
  await mirror.stop();
});

test.each([TLS, tlsOf('to')])('migrate reaches its target with %s', async (flags) => {
  const { stdout, stderr } = await ctl(`migrate abort --to $URL ${flags}`);
  expect(stdout + stderr).toMatch(/no migration/i);
});

test('a member reads its configuration, certificates and secrets from pipes', async () => {
  const [client, peer] = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`);
  const pair = '{ cert-file: /dev/fd/3, key-file: /dev/fd/4, trusted-ca-file: /dev/fd/5 }';
  const config = `name: piped
data-dir: server.etcd
listen-client-urls: ${client}
advertise-client-urls: ${client}
listen-peer-urls: ${peer}
initial-advertise-peer-urls: ${peer}
initial-cluster: piped=${peer}
client-transport-security: ${pair}
peer-transport-security: ${pair}
root-password-file: /dev/fd/6
bcrypt-cost: 4
backup-url: file://${at('second-archive')}
backup-key-file: /dev/fd/7
`;
  writeFileSync(at('server.yml'), config);
  const files = '3< @m1.crt 4< @m1.key 5< @ca.crt 6< @password 7< @backup.key';
  const line = `"${process.execPath}" "${bundle('node')}" --config-file @server.yml ${files}`;
  const member = new TestProcess('bash', ['-c', await withPipes(line, '<(…)')]);
  cluster.started.push(member);
  await healthy({ name: 'piped', clientUrl: client ?? '', process: member }, 60_000, cluster.tls);
  await until('root can log in', async () => {
    const { stdout } = await ctl(`auth status --endpoints ${client} --user root:secret`);
    return stdout.includes('true');
  });
  await member.stop();
});

describe('a truncated pipe', () => {
  test('restores nothing, and the error names the argument', async () => {
    const { code, stderr } = await ctl(
      'snapshot restore - --data-dir cut < <(head -c -40 backup.db)',
    );
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringContaining('standard input'),
    });
    expect(existsSync(at('cut'))).toBe(false);
  });

  test.each([0, 1, 2])('with %i lines of an export changes no key', async (lines) => {
    await ok('put cut/a old');
    await ok('put cut/other old');
    const flags = '--prefix app/ --dest-prefix cut/ --delete-others';
    expect((await ctl(`import <(head -n ${lines} app.jsonl) ${flags}`)).code).toBe(1);
    expect(await ok('get cut/ --prefix')).toBe('cut/a\nold\ncut/other\nold\n');
  });

  test('of a declaration grants no shortened prefix', async () => {
    const role =
      'roles:\n  cut:\n    permissions:\n      - access: readwrite\n        prefix: app/team-a/\n';
    writeFileSync(at('role.yml'), `authentication: false\n${role}`);
    const apply = 'apply --prune=false --dry-run';
    for (const input of ['head -c -9 role.yml', 'head -c -1 role.yml && echo ...']) {
      const { code, stderr } = await ctl(`${apply} <(${input})`);
      expect({ code, stderr }).toEqual({ code: 3, stderr: expect.stringContaining('last line') });
    }
    expect(await ok(`${apply} <(head -c -1 role.yml && echo && echo ...)`)).toMatch(/team-a\/$/m);
    expect(await ok(`${apply} @role.yml`)).toContain('app/team-a/');
  });

  test('of a declaration removes nothing, unless it has an end marker', async () => {
    writeFileSync(
      at('roles.yml'),
      'authentication: false\nusers: {}\nroles:\n  one: {}\n  two: {}\n',
    );
    const apply = 'apply --prune';
    await ok('apply --prune=false @roles.yml');
    for (const input of ['<(head -n 4 roles.yml)', '- < <(head -n 4 roles.yml)']) {
      const { code, stderr } = await ctl(`${apply} ${input}`);
      expect({ code, stderr }).toEqual({ code: 3, stderr: expect.stringContaining('"..."') });
    }
    expect(await ok('role list')).toBe('one\ntwo\n');
    writeFileSync(at('one.yml'), 'authentication: false\nusers: {}\nroles:\n  one: {}\n');
    const complete = [
      'one.yml',
      '- <one.yml',
      '<(cat one.yml && echo ...)',
      `<(echo '{"authentication":false,"users":{},"roles":{"one":{}}}')`,
    ];
    for (const input of complete)
      expect(await ok(`${apply} --dry-run ${input}`)).toContain('- role two');
  });
});

test('a piped declaration finds password files in the working directory, and reads each once', async () => {
  const users =
    'a: { passwordFile: password }, b: { passwordFile: /dev/fd/3 }, c: { passwordFile: /dev/fd/3 }';
  writeFileSync(at('users.yml'), `authentication: false\nusers: { ${users} }\n`);
  const output = await ok('apply @users.yml --prune=false --dry-run 3< @password');
  expect(output.match(/with a password/g)).toHaveLength(3);
});

/**
 * Starts a member on damaged data directories. It must either exit with an error that describes the
 * problem, or start without losing an acknowledged write.
 */
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32c, encodeUtf8 } from '@conclave/base';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { SEGMENT_FLAGS, memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, healthy, startApp, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const KEYS = 50;
const key = encodeUtf8;

const root = mkdtempSync(join(tmpdir(), 'conclave-files-'));
/** The intact data directory of a killed member. Each test works on a copy. */
const golden = join(root, 'golden');
let ports: number[];
let running: TestProcess[] = [];

beforeAll(async () => {
  ports = await freePorts(4);
  const member = start(golden);
  await serves(member);
  const client = new RawClient(clientUrl());
  for (let i = 0; i < KEYS; i++) await client.put({ key: key(`k/${i}`), value: key(`v${i}`) });
  client.close();
  await member.stop('SIGTERM');
  // Write more keys, which exist only in the log.
  const again = start(golden);
  await serves(again);
  const more = new RawClient(clientUrl());
  for (let i = 0; i < KEYS; i++) await more.put({ key: key(`l/${i}`), value: key(`v${i}`) });
  more.close();
  await again.stop('SIGKILL');
});

async function stopAll(): Promise<void> {
  await Promise.all(running.map((p) => p.stop('SIGKILL')));
  running = [];
}
afterEach(stopAll);
afterAll(stopAll);

const clientUrl = (which = 0): string => `http://127.0.0.1:${ports[2 * which]}`;
const peerUrl = (which = 0): string => `http://127.0.0.1:${ports[2 * which + 1]}`;

interface StartOptions {
  readonly flags?: readonly string[];
  /** The user ID of the process. */
  readonly uid?: number | undefined;
}

/** `at` selects the ports, which are part of a member's identity. */
function start(dataDir: string, at = 0, how: StartOptions = {}): TestProcess {
  const args = [
    ...memberAddressFlags({ name: 'm', dataDir, clientUrl: clientUrl(at), peerUrl: peerUrl(at) }),
    '--initial-cluster',
    `m=${peerUrl(at)}`,
    ...SEGMENT_FLAGS,
    ...(how.flags ?? []),
  ];
  const member = startApp('node', args, {}, how.uid);
  running.push(member);
  return member;
}

function serves(process: TestProcess, at = 0): Promise<void> {
  return healthy({ name: 'the member', clientUrl: clientUrl(at), process });
}

/** Copies the intact directory. */
function copy(name: string): string {
  const target = join(root, name);
  cpSync(golden, target, { recursive: true });
  return target;
}

/** Expects start-up to fail, and returns the message of the last log line. */
async function refusal(
  dataDir: string,
  at = 0,
  how: StartOptions = {},
): Promise<{ code: number | null; msg: string }> {
  const member = start(dataDir, at, how);
  const { code } = await member.ended;
  const fatal = member.output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { level: string; msg: string })
    .filter((line) => line.level === 'fatal');
  expect(fatal.length).toBe(1);
  return { code, msg: fatal[0]?.msg ?? '' };
}

/** Expects the member to start with every acknowledged key. */
async function expectStartsIntact(dataDir: string): Promise<TestProcess> {
  const member = start(dataDir);
  await serves(member);
  const client = new RawClient(clientUrl());
  for (const prefix of ['k', 'l']) {
    const range = { key: key(`${prefix}/`), rangeEnd: key(`${prefix}0`), countOnly: true };
    expect((await client.range(range)).count).toBe(KEYS);
  }
  client.close();
  return member;
}

const inMember = (dataDir: string, ...names: string[]): string => join(dataDir, 'member', ...names);

function segments(dataDir: string): string[] {
  const directory = inMember(dataDir, 'raft');
  return readdirSync(directory)
    .filter((name) => name !== 'mark')
    .sort()
    .map((name) => join(directory, name));
}

function flip(file: string, at: number): void {
  const bytes = readFileSync(file);
  const offset = at < 0 ? bytes.length + at : at;
  bytes[offset] = (bytes[offset] as number) ^ 0x10;
  writeFileSync(file, bytes);
}

/** Returns the offset at which the written part of a segment ends. */
function writtenEnd(file: string): number {
  const bytes = readFileSync(file);
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

function flipKey(dataDir: string, name: string): void {
  const file = segments(dataDir)[0] as string;
  flip(file, readFileSync(file).indexOf(name));
}

/** Changes a side file and updates its checksum, as if another release had written it. */
function reseal(file: string, change: (fields: Record<string, unknown>) => void): void {
  const fields = JSON.parse(readFileSync(file, 'utf8').split('\n')[0] as string) as Record<
    string,
    unknown
  >;
  change(fields);
  const line = `${JSON.stringify(fields)}\n`;
  writeFileSync(file, `${line}crc32c ${crc32c(key(line)).toString(16).padStart(8, '0')}\n`);
}

describe('the data directory', () => {
  test('mode 0777 only causes a warning', async () => {
    const dir = copy('open');
    chmodSync(dir, 0o777);
    const member = await expectStartsIntact(dir);
    expect(member.output).toContain(
      `directory ${dir} is accessible by other users (mode 0777); to restrict access, run: ` +
        `chmod 0700 ${dir}`,
    );
  });

  test('a regular file is rejected', async () => {
    const file = join(root, 'file');
    writeFileSync(file, 'x');
    const { code, msg } = await refusal(file);
    expect(code).toBe(1);
    expect(msg).toBe(`cannot start: data directory ${file} is not a directory`);
  });

  test('a directory that cannot be created is rejected', async () => {
    const { code, msg } = await refusal('/proc/conclave-data');
    expect(code).toBe(1);
    expect(msg).toBe('cannot start: data directory /proc/conclave-data cannot be created');
  });

  test('a read-only directory is rejected', async () => {
    const dir = copy('read-only');
    // Root ignores permissions, so run as another user.
    const nobody = process.getuid?.() === 0 ? 65_534 : undefined;
    if (nobody === undefined) chmodSync(inMember(dir), 0o500);
    else {
      chmodSync(root, 0o755);
      chmodSync(dir, 0o755);
      chmodSync(inMember(dir), 0o755);
    }
    const { code, msg } = await refusal(dir, 0, { uid: nobody });
    chmodSync(inMember(dir), 0o700);
    expect(code).toBe(1);
    expect(msg).toMatch(/^cannot start: data directory .*read-only is not writable: EACCES: /);
  });

  test('a second process on the directory fails and names the owner', async () => {
    const dir = copy('shared');
    const first = await expectStartsIntact(dir);
    const { code, msg } = await refusal(dir, 1);
    expect(code).toBe(1);
    expect(msg).toBe(
      `cannot start: data directory ${dir} is in use by another process (pid ${first.pid})`,
    );
    expect(first.exit).toBeNull();
  });

  test('etcd data is rejected with the migration command', async () => {
    const dir = join(root, 'etcd');
    mkdirSync(inMember(dir, 'wal'), { recursive: true });
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toContain(
      `cannot start: data directory ${dir} contains etcd data; to convert a copy of it, run \`conclavectl migrate ` +
        `--from-data-dir ${dir} --data-dir ${dir}.conclave `,
    );
  });

  test('the member subdirectory is rejected as a data directory, and stays unchanged', async () => {
    const dir = join(copy('nested'), 'member');
    const names = readdirSync(dir);
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toContain(`${dir} is the "member" subdirectory of a data directory`);
    expect(readdirSync(dir)).toEqual(names);
  });

  test('the data of another member is rejected', async () => {
    const dir = copy('other');
    const initial = ['--initial-cluster', `m=${peerUrl(1)},n=${peerUrl(0)}`];
    const { code, msg } = await refusal(dir, 1, { flags: initial });
    expect(code).toBe(1);
    expect(msg).toMatch(
      /^cannot start: data directory .*other belongs to member [0-9a-f]+ of cluster [0-9a-f]+, not to member [0-9a-f]+ of cluster [0-9a-f]+$/,
    );
  });

  test('different URLs in the flags are accepted, as in etcd', async () => {
    const dir = copy('moved');
    const member = start(dir, 1);
    await serves(member, 1);
  });
});

type Damage = [what: string, damage: (dir: string) => void, error: RegExp];

describe('side files', () => {
  const rows: Damage[] = [
    [
      'identity cut short',
      (d) => truncateSync(inMember(d, 'identity'), 20),
      /identity .*\/member\/identity is corrupt: its checksum does not match$/,
    ],
    [
      'identity with a flipped bit',
      (d) => flip(inMember(d, 'identity'), 30),
      /identity .*\/member\/identity is corrupt: its checksum does not match$/,
    ],
    [
      'identity gone',
      (d) => rmSync(inMember(d, 'identity')),
      /identity .*\/member\/identity is missing, but the directory contains .*; restore the file if you can; if the other members have a quorum, /,
    ],
    [
      'identity of an older format',
      (d) => reseal(inMember(d, 'identity'), (f) => (f['format'] = 0)),
      /identity .* has unsupported format 0; this build supports 2$/,
    ],
    [
      'identity of a newer format',
      (d) => reseal(inMember(d, 'identity'), (f) => (f['format'] = 3)),
      /identity .* has unsupported format 3; this build supports 2$/,
    ],
    [
      'current with a flipped bit',
      (d) => flip(inMember(d, 'current'), 5),
      /file .*\/member\/current is corrupt: its checksum does not match$/,
    ],
    [
      'current cut to nothing',
      (d) => truncateSync(inMember(d, 'current'), 0),
      /file .*\/member\/current is corrupt: its checksum does not match$/,
    ],
    ['current gone', (d) => rmSync(inMember(d, 'current')), /file .*\/member\/current is missing$/],
    [
      'current of a newer format',
      (d) => reseal(inMember(d, 'current'), (f) => (f['format'] = 7)),
      /file .*\/member\/current has unsupported format 7; this build supports 1$/,
    ],
    [
      'current that names a state which is not there',
      (d) => reseal(inMember(d, 'current'), (f) => (f['stateNumber'] = 9)),
      /member\/state-9 is missing$/,
    ],
  ];
  // The storage package tests each kind of damage with the same code.
  sampledEach<Damage>(
    test,
    rows.slice(0, 4),
    rows.slice(4),
  )('%s is rejected', async (what, damage, text) => {
    const dir = copy(what.replaceAll(' ', '-'));
    damage(dir);
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toMatch(/^cannot start: /);
    expect(msg).toMatch(text);
  });
});

describe('the log', () => {
  const rows: Damage[] = [
    [
      'gone',
      (d) => rmSync(inMember(d, 'raft'), { recursive: true }),
      /not found in .*member\/raft; mount/,
    ],
    ['empty', (d) => segments(d).forEach((s) => rmSync(s)), /cannot open the WAL of .*: /],
    [
      'a flipped bit in an entry that the state lacks',
      (d) => flipKey(d, 'l/10'),
      /cannot open the WAL of .*: .*/,
    ],
    [
      'cut in the middle',
      (d) =>
        truncateSync(
          segments(d)[0] as string,
          Math.floor(writtenEnd(segments(d)[0] as string) / 2),
        ),
      /cannot open the WAL of .*: .*/,
    ],
    [
      'zeros from the middle on',
      (d) =>
        zeroFrom(segments(d)[0] as string, Math.floor(writtenEnd(segments(d)[0] as string) / 2)),
      /cannot open the WAL of .*: .*/,
    ],
    [
      'a segment of nothing',
      (d) => truncateSync(segments(d)[0] as string, 0),
      /cannot open the WAL of .*: .*/,
    ],
  ];
  sampledEach<Damage>(
    test,
    rows.slice(0, 4),
    rows.slice(4),
  )('%s is rejected', async (what, damage, text) => {
    const dir = copy(`log-${what.replaceAll(' ', '-')}`);
    damage(dir);
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toMatch(/^cannot start: /);
    expect(msg).toMatch(text);
  });

  test('damage to a header and to an entry that the state contains is repaired', async () => {
    const dir = copy('applied');
    flip(segments(dir)[0] as string, 20);
    flipKey(dir, 'k/10');
    expect((await start(dir, 0, { flags: ['--dry-run'] }).ended).code).toBe(0);
    expect((await expectStartsIntact(dir)).output).toContain('repaired the WAL');
  });

  test('trailing garbage is truncated as a torn write', async () => {
    const dir = copy('torn');
    const file = segments(dir)[0] as string;
    const bytes = readFileSync(file);
    const end = writtenEnd(file);
    for (let i = 0; i < 300 && end + 64 + i < bytes.length; i++) bytes[end + 64 + i] = (i * 37) | 1;
    writeFileSync(file, bytes);
    await expectStartsIntact(dir);
  });

  test('a missing mark is rejected, because it could hide a truncated log', async () => {
    const dir = copy('no-mark');
    rmSync(inMember(dir, 'raft', 'mark'));
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toMatch(/mark/);
  });

  function zeroFrom(file: string, at: number): void {
    const bytes = readFileSync(file);
    bytes.fill(0, at);
    writeFileSync(file, bytes);
  }
});

describe('the state', () => {
  const state = (dir: string): string => inMember(dir, 'state-1');
  const tables = (dir: string): string[] =>
    readdirSync(state(dir))
      .filter((name) => name.endsWith('.sst'))
      .map((name) => join(state(dir), name));

  test('a missing state is rejected', async () => {
    const dir = copy('state-gone');
    rmSync(state(dir), { recursive: true });
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toMatch(/^cannot start: .*member\/state-1 is missing$/);
  });

  test('a flipped bit in a table is rejected', async () => {
    const dir = copy('state-flip');
    expect(tables(dir).length).toBeGreaterThan(0);
    for (const table of tables(dir)) flip(table, Math.floor(statSync(table).size / 4));
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toMatch(
      /^cannot start: (cannot open the state|cannot load the state): .*checksum mismatch/,
    );
  });

  test('a truncated table is rejected', async () => {
    const dir = copy('state-cut');
    for (const table of tables(dir)) truncateSync(table, Math.floor(statSync(table).size / 2));
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toMatch(/^cannot start: (cannot open the state|cannot load the state): /);
  });

  test('a missing table is rejected', async () => {
    const dir = copy('state-less');
    for (const table of tables(dir)) rmSync(table);
    const { code, msg } = await refusal(dir);
    expect(code).toBe(1);
    expect(msg).toMatch(/^cannot start: cannot open the state: /);
  });

  test('an older state is brought up to date from the log', async () => {
    // The engine's own write-ahead log is never relied on, so deleting it loses nothing.
    const dir = copy('state-wal');
    for (const name of readdirSync(state(dir))) {
      if (name.endsWith('.log')) rmSync(join(state(dir), name));
    }
    await expectStartsIntact(dir);
  });

  test('leftovers of another state are removed', async () => {
    const dir = copy('leftover');
    cpSync(state(dir), inMember(dir, 'state-7'), { recursive: true });
    await expectStartsIntact(dir);
    // The member removes it in the background, after finding that it is not a partial snapshot.
    await until('it is removed', () => !existsSync(inMember(dir, 'state-7')));
  });
});

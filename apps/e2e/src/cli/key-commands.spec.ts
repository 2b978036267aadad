/** Tests the key subcommands that etcdctl lacks, against Conclave and etcd. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random, decodeUtf8, encodeUtf8, toHex } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { type KeyValue, PutRequest } from '@conclave/wire';
import { TestCluster } from '../testing/cluster/cluster.js';
import { type CommandResult, bundle, run, runApp } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';

/** Many times the largest page of an export, which has 256 keys. */
const KEYS = 5_000;
const PUTS_TOGETHER = 100;
const SEED = testSeed(process.env);

async function ours(): Promise<{ endpoints: string; stop: () => Promise<void> }> {
  const cluster = await TestCluster.start({ members: 1 });
  return { endpoints: cluster.endpoints, stop: () => cluster.stop() };
}

async function etcd(): Promise<{ endpoints: string; stop: () => Promise<void> }> {
  const started = await StockEtcd.start();
  return { endpoints: started.endpoints, stop: () => started.remove() };
}

describe.each([
  ['Conclave', ours],
  ['etcd', etcd],
])('against %s', (name, start) => {
  const directory = mkdtempSync(join(tmpdir(), 'conclave-beyond-'));
  let endpoints = '';
  let stop = (): Promise<void> => Promise.resolve();
  let client: RawClient;

  beforeAll(async () => {
    ({ endpoints, stop } = await start());
    client = new RawClient(endpoints);
  });
  beforeEach(async () => {
    await client.deleteRange({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  });
  afterAll(async () => {
    client?.close();
    await stop();
    rmSync(directory, { recursive: true, force: true });
  });

  function ctl(
    args: readonly string[],
    input = '',
    env: Record<string, string> = {},
  ): Promise<CommandResult> {
    const options = { input, env: { ETCDCTL_ENDPOINTS: endpoints, ...env }, timeoutMs: 60_000 };
    return runApp('cli', args, options);
  }

  async function put(key: string, value: string): Promise<number> {
    const response = await client.put({ key: encodeUtf8(key), value: encodeUtf8(value) });
    return response.header?.revision ?? 0;
  }

  async function value(key: string): Promise<string | null> {
    const { kvs } = await client.range({ key: encodeUtf8(key) });
    return kvs[0] === undefined ? null : decodeUtf8(kvs[0].value);
  }

  test('ls prints one level', async () => {
    for (const key of ['a/b/1', 'a/b/2', 'a/c']) await put(key, '');
    const before = (await put('z', '')) - 1;
    expect((await ctl(['ls', 'a/'])).stdout).toBe('a/b/\na/c\n');
    const { stdout } = await ctl(['ls', '--delimiter=b', `--rev=${before}`, '-w', 'json']);
    expect(stdout).toBe('{"key":"a/b","folder":true}\n{"key":"a/c","folder":false}\n');
  });

  describe('diff and history', () => {
    test('diff lists exactly the keys added, changed and deleted between two revisions', async () => {
      await put('d/again', 'x');
      await put('d/gone', 'old');
      await put('d/json', '{"a":1,"b":2}');
      await put('d/same', 'x');
      const from = await put('other', 'x');
      await client.deleteRange({ key: encodeUtf8('d/gone') });
      await client.deleteRange({ key: encodeUtf8('d/again') });
      await put('d/again', 'y');
      await put('d/json', '{"a":1,"b":3}');
      await put('d/new', 'first\x1b[2J');
      const to = await put('other', 'y');
      await put('d/later', 'x');
      const result = await ctl(['diff', '--rev', `${from}`, '--rev', `${to}`, 'd/', '--prefix']);
      expect(result.code).toBe(0);
      expect(result.stderr).toBe(`revision ${from} to ${to}: 1 added, 2 changed, 1 deleted\n`);
      expect(result.stdout.split('\n\n')).toEqual([
        expect.stringMatching(/^changed d\/again .*, deleted and recreated\)\n-x\n\+y$/),
        expect.stringMatching(/^deleted d\/gone .*\n-old$/),
        expect.stringMatching(/^changed d\/json (.*\n)+-  "b": 2\n\+  "b": 3\n }$/),
        expect.stringMatching(/^added d\/new .*\n\(binary: 9 bytes\)$/),
        '',
      ]);
      const json = await ctl(['diff', `--rev=${from}`, 'd/later', '-w', 'json']);
      expect(JSON.parse(json.stdout)).toMatchObject({ change: 'added', key: 'd/later' });
    });

    test('history shows each retained revision of a key, and the compaction boundary', async () => {
      const first = await put('h', '1');
      const second = await put('h', '2');
      const { header } = await client.deleteRange({ key: encodeUtf8('h') });
      const deleted = header?.revision ?? 0;
      const again = await put('h', '3');
      const revisions = async (): Promise<unknown[]> => {
        const { stdout } = await ctl(['history', 'h', '-w', 'json']);
        return stdout
          .trimEnd()
          .split('\n')
          .map((line) => JSON.parse(line) as { type: string; revision: number; value?: string })
          .map(({ type, revision, value: said }) => [type, revision, said]);
      };
      const last = [
        ['delete', deleted, undefined],
        ['put', again, '3'],
      ];
      expect(await revisions()).toEqual([['put', first, '1'], ['put', second, '2'], ...last]);
      await client.compact({ revision: second });
      expect(await revisions()).toEqual([['compacted', second, '2'], ...last]);
      // If only a deletion remains, only the server can determine that the history is complete.
      await client.deleteRange({ key: encodeUtf8('h') });
      expect((await revisions()).at(-1)).toEqual(['delete', again + 1, undefined]);
      const text = (await ctl(['history', 'h'])).stdout;
      expect(text).toContain(`revisions before ${second} are compacted\n`);
      // etcd records neither the time nor the author.
      const byline = name === 'etcd' ? '' : ', \\d{4}-[\\d-]+T[\\d:]+Z from 127\\.0\\.0\\.1';
      expect(text).toMatch(new RegExp(`^revision ${again}: created${byline}\\n\\+3$`, 'm'));
      expect(text).toMatch(new RegExp(`^revision ${deleted}: deleted${byline}$`, 'm'));
      const lost = await ctl(['diff', '--rev', `${first}`]);
      expect([lost.code, lost.stderr]).toEqual([1, expect.stringContaining('has been compacted')]);
    });
  });

  // Editing uses only plain reads and transactions, and each edit starts several processes.
  (name === 'etcd' ? exhaustiveOnly(describe) : describe)('edit', () => {
    /** Creates an editor that runs the shell commands `lines` with the file as $1. */
    function editor(...lines: readonly string[]): Record<string, string> {
      const script = join(directory, 'editor.sh');
      writeFileSync(script, `set -e\n${lines.join('\n')}\n`);
      return { VISUAL: `sh ${script}` };
    }
    const put2 = (key: string, text: string): string =>
      `ETCDCTL_API=3 etcdctl put ${key} '${text}' >/dev/null`;

    test('stores the edited value, and preserves the lease and the trailing newline', async () => {
      const { ID } = await client.leaseGrant(0n, 600);
      await client.put({ key: encodeUtf8('e'), value: encodeUtf8('a: 1'), lease: ID });
      const result = await ctl(['edit', 'e'], '', editor('sed -i "s/1/2/" "$1"'));
      expect(result).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/^e saved at revision/),
      });
      const { kvs } = await client.range({ key: encodeUtf8('e') });
      expect([decodeUtf8(kvs[0]?.value ?? new Uint8Array(0)), kvs[0]?.lease]).toEqual(['a: 2', ID]);
      const nothing = await ctl(['edit', 'e'], '', editor('true'));
      expect(nothing).toMatchObject({ code: 0, stdout: '', stderr: 'no changes made\n' });
      const made = await ctl(['edit', 'new'], '', editor('echo hello > "$1"'));
      expect([made.code, await value('new')]).toEqual([0, 'hello']);
    });

    test('overwrites a deleted key with its lease, and saves nothing if that has expired', async () => {
      const key = encodeUtf8('e');
      const { ID } = await client.leaseGrant(0n, 600);
      await client.put({ key, value: encodeUtf8('old'), lease: ID });
      const overwrite = (command: string, text: string): Promise<CommandResult> =>
        ctl(['edit', 'e'], 'o\n', {
          ...editor(`ETCDCTL_API=3 etcdctl ${command} >/dev/null`, `echo ${text} > "$1"`),
          TMPDIR: directory,
        });
      expect(await overwrite('del e', 'mine')).toMatchObject({ code: 0 });
      expect((await client.range({ key })).kvs).toMatchObject([{ lease: ID }]);
      expect(await overwrite(`lease revoke ${ID.toString(16)}`, 'late')).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/lease has expired.*; your edits are in/),
      });
      expect((await client.range({ key })).kvs).toEqual([]);
    });

    test('shows a concurrent change, and continues with both versions', async () => {
      await put('e', 'a: 1\nb: 2\nc: 3\nd: 4\n');
      const theirs = 'a: 1\nb: 2\nc: 3\nd: four\n';
      const marker = join(directory, 'second');
      const lines = editor(
        `if [ ! -e ${marker} ]; then touch ${marker}; ${put2('e', theirs)}; sed -i s/1/one/ "$1"; fi`,
      );
      const result = await ctl(['edit', 'e'], 'e\n', lines);
      expect(result.stderr).toContain('was changed (revision');
      expect(result.stderr).toContain('-d: 4\n+d: four\n');
      expect(result.stderr).toContain('merged both changes\n');
      expect([result.code, await value('e')]).toEqual([0, 'a: one\nb: 2\nc: 3\nd: four\n']);
    });

    test('never overwrites without confirmation, and keeps text that it could not store', async () => {
      const keptText = ({ stderr }: CommandResult): string => {
        const path = /your edits are in (\S+)/.exec(stderr)?.[1] ?? '';
        const text = readFileSync(path, 'utf8');
        rmSync(join(path, '..'), { recursive: true });
        return text;
      };
      await put('e', 'old');
      const racing = editor(put2('e', 'theirs'), 'echo mine > "$1"');
      const lost = await ctl(['edit', 'e'], '', racing);
      expect([lost.code, keptText(lost), await value('e')]).toEqual([1, 'mine\n', 'theirs']);
      const forced = await ctl(
        ['edit', 'e'],
        'o\n',
        editor(put2('e', 'again'), 'echo mine > "$1"'),
      );
      // The file is named before the prompt, because the user may interrupt it.
      expect(forced.stderr).toMatch(/not saved yet; your edits are in \/\S+\n/);
      expect([forced.code, await value('e')]).toEqual([0, 'mine']);
      const failed = await ctl(['edit', 'e'], '', editor('echo half > "$1"', 'exit 3'));
      expect(failed.stderr).toContain('exited with status 3');
      expect([failed.code, keptText(failed), await value('e')]).toEqual([1, 'half\n', 'mine']);
    });

    test('prompts before storing invalid JSON, and edits binary values as hex', async () => {
      await put('e', '{"a":1}');
      const broken = await ctl(['edit', 'e'], 's\n', editor('echo "{" > "$1"'));
      expect(broken.stderr).toContain('the value is no longer valid JSON');
      expect([broken.code, await value('e')]).toEqual([0, '{']);
      await client.put({ key: encodeUtf8('e'), value: Uint8Array.of(0, 255) });
      const refused = await ctl(['edit', 'e'], '', editor('touch "$1.opened"'));
      expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('--hex') });
      const done = await ctl(['edit', 'e', '--hex'], '', editor('sed -i s/ff/fe/ "$1"'));
      const { kvs } = await client.range({ key: encodeUtf8('e') });
      expect([done.code, toHex(kvs[0]?.value ?? new Uint8Array(0))]).toEqual([0, '00fe']);
    });
  });

  describe('export and import', () => {
    const file = join(directory, 'keys.jsonl');

    /** Writes keys and values of random bytes and lengths. */
    async function fill(count: number): Promise<void> {
      const random = new Random(SEED);
      const bytes = (length: number): Uint8Array =>
        Uint8Array.from({ length }, () => random.below(256));
      for (let at = 0; at < count; at += PUTS_TOGETHER) {
        const success = Array.from({ length: PUTS_TOGETHER }, (_, i) => {
          const tail = random.below(2) === 0 ? bytes(random.below(12)) : encodeUtf8('ü/x');
          const key = Uint8Array.from([...encodeUtf8(`k/${at + i}/`), ...tail]);
          const requestPut = PutRequest.create({ key, value: bytes(random.below(200)) });
          return { request: { $case: 'requestPut' as const, requestPut } };
        });
        await client.txn({ success });
      }
    }

    async function all(): Promise<{ revision: number; rows: readonly string[] }> {
      const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
      const { kvs, header } = await client.range(everything);
      const rowOf = (kv: KeyValue): string => `${toHex(kv.key)} ${toHex(kv.value)}`;
      return { revision: header?.revision ?? 0, rows: kvs.map(rowOf) };
    }

    async function exported(...args: readonly string[]): Promise<void> {
      const result = await ctl(['export', ...args]);
      expect([result.code, result.stderr]).toEqual([0, '']);
      writeFileSync(file, result.stdout);
    }

    test(`${KEYS} binary keys (seed ${SEED}) survive a round trip, and a second import writes nothing`, async () => {
      await fill(KEYS);
      const before = await all();
      expect(before.rows).toHaveLength(KEYS);
      await exported();
      await client.deleteRange({ key: encodeUtf8('k/'), rangeEnd: encodeUtf8('k0') });
      // Simulate an interrupted import, and run the command again.
      const half = readFileSync(file, 'utf8')
        .split('\n')
        .slice(0, KEYS / 2)
        .join('\n');
      // Without its header, the part is a valid file.
      await ctl(['import', '-'], half.slice(half.indexOf('\n')));
      const part = (await all()).rows.length;
      expect(part).toBeGreaterThan(0);
      const result = await ctl(['import', file]);
      expect(result.stdout).toBe(
        `${(KEYS - part).toLocaleString('en-US')} keys written, ${part.toLocaleString('en-US')} unchanged\n`,
      );
      const after = await all();
      expect(after.rows).toEqual(before.rows);
      expect(await ctl(['import', file])).toMatchObject({ code: 0 });
      expect(await all()).toEqual(after);
    });

    test('export and diff suggest --prefix for a key that is only a prefix', async () => {
      const revision = await put('shop/a', '1');
      await put('shop/b', '2');
      const hint = 'Hint: shop/ is not a key. Add --prefix to select the 2 keys under it.\n';
      const warning = 'Warning: no keys matched; the export is empty\n';
      expect(await ctl(['export', 'shop/'])).toMatchObject({ code: 0, stderr: warning + hint });
      expect(await ctl(['export', 'other/'])).toMatchObject({ code: 0, stderr: warning });
      expect((await ctl(['diff', `--rev=${revision}`, 'shop/'])).stderr).toContain(hint);
      expect((await ctl(['diff', `--rev=${revision}`, 'shop/a'])).stderr).not.toContain('Hint');
    });

    test('the output of etcdctl get -w json is imported, also as PowerShell saves it', async () => {
      await fill(PUTS_TOGETHER);
      await put('k/empty', '');
      const before = await all();
      const args = ['--endpoints', endpoints, 'get', 'k/', '--prefix', '-w', 'json'];
      const { stdout } = await run('etcdctl', args, { env: { ETCDCTL_API: '3' } });
      writeFileSync(file, `\ufeff${stdout.trimEnd()}\r\n`, 'utf16le');
      await client.deleteRange({ key: encodeUtf8('k/'), rangeEnd: encodeUtf8('k0') });
      expect(await ctl(['import', file])).toMatchObject({ code: 0, stderr: '' });
      expect((await all()).rows).toEqual(before.rows);
    });

    test('a truncated file changes nothing', async () => {
      await put('a', '1');
      await put('b', '2');
      await exported();
      await put('a', 'changed');
      writeFileSync(file, readFileSync(file, 'utf8').split('\n').slice(0, 2).join('\n'));
      const result = await ctl(['import', file]);
      expect([result.code, await value('a')]).toEqual([1, 'changed']);
    });

    test('truncated standard input changes nothing', async () => {
      await fill(5 * PUTS_TOGETHER);
      await exported();
      await client.deleteRange({ key: encodeUtf8('k/'), rangeEnd: encodeUtf8('k0') });
      const lines = readFileSync(file, 'utf8').split('\n');
      const { code, stderr } = await ctl(['import', '-'], lines.slice(0, -2).join('\n'));
      expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('truncated') });
      expect((await all()).rows).toHaveLength(0);
    });

    test('import neither creates, overwrites nor deletes a key with a lease', async () => {
      const [, lease = ''] = (await ctl(['lease', 'grant', '600'])).stdout.split(' ');
      const hold = (key: string) => ctl(['put', key, 'held', '--lease', lease]);
      await put('app/color', 'blue');
      await put('app/taken', 'old');
      await put('app/taken-large', 'x'.repeat(700_000));
      await hold('app/released');
      await exported('app/', '--prefix');
      await ctl(['del', 'app/', '--prefix']);
      await put('app/other', 'new');
      for (const key of ['app/lock', 'app/taken', 'app/taken-large']) await hold(key);
      const args = ['import', file, '--delete-others'];
      const trial = await ctl([...args, '--dry-run', '-w', 'json']);
      expect(trial.stdout).toBe(
        '{"change":"put","key":"app/color"}\n{"change":"delete","key":"app/other"}\n' +
          '{"written":1,"left":0,"leased":4,"deleted":1}\n',
      );
      expect((await ctl(args)).stdout).toBe(
        '1 key written, 0 unchanged, 1 deleted, 4 with a lease skipped\n',
      );
      expect(await value('app/color')).toBe('blue');
      expect(await value('app/taken')).toBe('held');
      await ctl(['lease', 'revoke', lease]);
      expect((await ctl(['get', 'app/', '--prefix'])).stdout).toBe('app/color\nblue\n');
    });

    test('--delete-others deletes more keys than fit into one transaction', async () => {
      await put('k/kept', '1');
      await exported('k/', '--prefix');
      await fill(3 * PUTS_TOGETHER);
      const { stdout } = await ctl(['import', file, '--delete-others']);
      expect(stdout).toBe('0 keys written, 1 unchanged, 300 deleted\n');
    });

    test('an empty prefix does not widen an import to every key', async () => {
      await put('app/a', '1');
      const [prefixed, whole] = [await ctl(['export', 'app/', '--prefix']), await ctl(['export'])];
      await put('other', '2');
      const cases = [
        [prefixed, ['--prefix', 'app/', '--dest-prefix', '', '--delete-others'], '--all-keys'],
        [whole, ['--delete-others'], '--all-keys'],
        [whole, ['--prefix', ''], 'omit the flag'],
        [whole, ['--all-keys'], 'requires --delete-others'],
      ] as const;
      const before = await all();
      for (const [{ stdout }, flags, advice] of cases) {
        writeFileSync(file, stdout);
        const { code, stderr } = await ctl(['import', file, ...flags]);
        expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(advice) });
      }
      expect(await all()).toEqual(before);
      const { stdout } = await ctl(['import', file, '--delete-others', '--all-keys']);
      expect(stdout).toBe('0 keys written, 1 unchanged, 1 deleted\n');
    });

    test('import can change the prefix, skip existing keys, delete other keys and do a dry run', async () => {
      await put('app/a', '1');
      await put('app/b', '2');
      await put('apple', '3');
      await exported('app/', '--prefix');
      const flags = ['--prefix', 'app/', '--dest-prefix', 'copy/'];
      await put('copy/b', 'kept');
      await put('copy/c', 'other');
      const trial = await ctl(['import', file, ...flags, '--only-absent', '--dry-run']);
      expect(trial.stdout).toContain('would put copy/a\n1 key would be written, 1 already present');
      expect(await value('copy/a')).toBeNull();
      await ctl(['import', file, ...flags, '--only-absent']);
      expect([await value('copy/a'), await value('copy/b')]).toEqual(['1', 'kept']);
      const last = await ctl(['import', file, ...flags, '--delete-others']);
      expect(last.stdout).toBe('1 key written, 1 unchanged, 1 deleted\n');
      const rows = (await client.range({ key: encodeUtf8('a'), rangeEnd: encodeUtf8('z') })).kvs;
      expect(rows.map((kv) => decodeUtf8(kv.key))).toEqual([
        'app/a',
        'app/b',
        'apple',
        'copy/a',
        'copy/b',
      ]);
    });

    test('a 1 MB value is imported, and a value that is too large is reported', async () => {
      const large = 'x'.repeat(1_200_000);
      await put('large', large);
      await exported();
      await client.deleteRange({ key: encodeUtf8('large') });
      expect(await ctl(['import', file])).toMatchObject({ code: 0 });
      expect(await value('large')).toBe(large);
      writeFileSync(file, JSON.stringify({ key: 'huge', value: 'x'.repeat(1_700_000) }));
      const result = await ctl(['import', file]);
      expect([result.code, result.stderr]).toEqual([
        1,
        expect.stringMatching(/^Error: huge: .*too large/),
      ]);
    });
  });

  test('https:// on a port without TLS gets a hint', async () => {
    const address = endpoints.replace('http://', '');
    const result = await ctl(['get', 'a', '--endpoints', `https://${address}`]);
    expect(result.code).toBe(1);
    expect(result.stderr).toContain(
      `\nHint: this endpoint does not use TLS. Use http://${address}.\n`,
    );
  });

  test('an export exits quietly when its reader closes the pipe', async () => {
    for (let i = 0; i < 50; i++) await put(`pipe/${i}`, 'x'.repeat(10_000));
    const command = `"${process.execPath}" "${bundle('cli')}" export --endpoints ${endpoints}`;
    const result = await run('sh', ['-c', `(${command}; echo "code $?" >&2) | head -n 1`]);
    expect(result.stdout).toContain('"keys":50');
    expect(result.stderr).toBe('code 0\n');
  });
});

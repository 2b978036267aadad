/** `conclavectl rollback`, from the cluster's history and from a continuous backup. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { prefix } from '@conclave/sdk';
import { ArchivedCluster } from '../testing/archived-cluster.js';
import { consoleSteps, outputPattern } from '../testing/doc-blocks.js';
import { bundle, until } from '../testing/process.js';

let system: ArchivedCluster;

beforeAll(async () => {
  system = await ArchivedCluster.start();
});
afterAll(() => system?.stop());

const rollback = (words: string, input = '') =>
  system.conclavectl(['rollback', ...words.split(' ')], input);

async function contents(start: string, of = system): Promise<string[]> {
  const { entries } = await of.client.kv.list(prefix(start));
  return entries.map((entry) => `${entry.key}=${entry.text()}`);
}

test('the example in the guide restores a deleted prefix, but only after a confirmation', async () => {
  const { kv } = system.client;
  await kv.put('app/port', '8080');
  await kv.put('app/flag', 'on');
  await kv.delete(prefix('app/'));
  const step = consoleSteps('docs/guides/operators/backup.md', 'Roll back a prefix')[1];
  const words = step?.command.replace('conclavectl rollback ', '') ?? '';

  const dryRun = await rollback(`${words} --dry-run`);
  expect(dryRun.code).toBe(0);
  expect(dryRun.stdout).toContain('2 keys would be restored, 0 deleted (dry run)');
  const declined = await rollback(words);
  expect([declined.code, declined.stderr]).toEqual([1, expect.stringContaining('not confirmed')]);
  expect(await contents('app/')).toEqual([]);

  const { code, stdout, stderr } = await rollback(words, 'y\n');
  expect(code).toBe(0);
  for (const line of step?.output.replace('[y/N] y', '[y/N]').split('\n') ?? []) {
    expect(stdout + stderr).toMatch(new RegExp(outputPattern(line)));
  }
  expect(await contents('app/')).toEqual(['app/flag=on', 'app/port=8080']);
  expect((await rollback(words)).stdout).toBe('Nothing to roll back\n');
  expect((await rollback('app/ --to-revision 999')).stderr).toContain('future revision');
});

test('a key that changes at the prompt is kept and reported', async () => {
  const { kv } = system.client;
  for (const key of ['race/a', 'race/b']) await kv.put(key, 'old');
  const revision = await system.revision();
  await kv.delete(prefix('race/'));
  const args = ['rollback', 'race/', `--to-revision=${revision}`, '-w', 'json'];
  const connection = ['--endpoints', system.clientUrl, '--command-timeout', '60s'];
  const child = spawn(process.execPath, [bundle('cli'), ...args, ...connection]);
  const closed = once(child, 'close');
  let [stdout, stderr] = ['', ''];
  child.stdout.on('data', (chunk) => (stdout += String(chunk)));
  child.stderr.on('data', (chunk) => (stderr += String(chunk)));
  try {
    await until('the prompt appears', () => stderr.includes('[y/N]'), 90_000);
    await kv.put('race/a', 'theirs');
    child.stdin.write('yes\n');
  } finally {
    child.stdin.end();
  }
  expect((await closed)[0]).toBe(3);
  expect(stderr).toContain('the undo command would also revert the keys that were kept');
  const lines = stdout.trim().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { change: 'added', key: 'race/a', after: { value: 'old' } },
    { change: 'added', key: 'race/b' },
    { change: 'skipped', key: 'race/a', reason: 'conflict' },
    { source: 'history', to_revision: revision, restored: 1, conflicts: 1 },
  ]);
  expect(await contents('race/')).toEqual(['race/a=theirs', 'race/b=old']);
});

test('the time that history prints for a change selects the state before it', async () => {
  const { kv } = system.client;
  const times = async (): Promise<string[]> => {
    const { stdout } = await system.conclavectl(['history', 'time/a', '-w', 'json']);
    return [...stdout.matchAll(/"time":"([^"]+)"/g)].map(([, time = '']) => time);
  };
  await kv.put('time/a', 'good');
  const isLater = async (): Promise<boolean> => {
    await kv.put('time/a', 'good');
    return new Set(await times()).size > 1;
  };
  await until('the revision metadata is in a later second', isLater, 90_000);
  await kv.put('time/a', 'bad');
  expect((await rollback(`time/ --yes --to-time ${(await times()).at(-1)}`)).code).toBe(0);
  expect(await contents('time/')).toEqual(['time/a=good']);
});

test('uses the backup after a compaction, and only on request that of another cluster', async () => {
  const { kv } = system.client;
  const keys = Array.from({ length: 300 }, (_, i) => `old/${1_000 + i}`);
  await Promise.all(keys.map((key) => kv.put(key, key)));
  const [before, revision] = [await contents('old/'), await system.revision()];
  await kv.delete(prefix('old/'));
  await kv.put('old/new', '1');
  const words = `old/ --to-revision ${revision} --yes -w json`;
  const from = `${words} --from ${system.url}`;
  expect((await rollback(`${from} --dry-run`)).stdout).toContain('"source":"history"');
  await system.compact();
  expect((await rollback(words)).stderr).toMatch(/has been compacted.* --from/);
  const restored = await rollback(from);
  expect(restored.code).toBe(0);
  expect(restored.stdout).toMatch(/"source":"backup".*"restored":300,"deleted":1/);
  expect(await contents('old/')).toEqual(before);

  const other = await ArchivedCluster.start();
  try {
    const args = ['rollback', ...from.split(' ')];
    const refused = await other.conclavectl(args);
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain('--allow-other-history');
    expect(await contents('', other)).toEqual([]);
    expect((await other.conclavectl([...args, '--allow-other-history'])).code).toBe(0);
    expect(await contents('', other)).toEqual(before);
  } finally {
    await other.stop();
  }
});

test('finishes in a full, rate-limited prefix', async () => {
  const { kv } = system.client;
  const fill = (name: string) =>
    Promise.all([1, 2, 3, 4].map((i) => kv.put(`full/${name}${i}`, name)));
  await fill('a');
  const [before, revision] = [await contents('full/'), await system.revision()];
  await kv.delete(prefix('full/'));
  await fill('z');
  const quota = await system.conclavectl(
    'quota set full/ --keys 4 --writes-per-second 3'.split(' '),
  );
  expect(quota).toMatchObject({ code: 0 });
  const result = await rollback(`full/ --to-revision ${revision} --yes --max-txn-ops 2`);
  expect(result).toMatchObject({ code: 0 });
  expect(await contents('full/')).toEqual(before);
});

test('an import also waits for a rate limit', async () => {
  const quota = await system.conclavectl('quota set slow/ --writes-per-second 3'.split(' '));
  expect(quota).toMatchObject({ code: 0 });
  const lines = Array.from({ length: 10 }, (_, i) => `{"key":"slow/${i}","value":"v"}\n`);
  const result = await system.conclavectl('import - --max-txn-ops 3'.split(' '), lines.join(''));
  expect(result).toMatchObject({ code: 0, stdout: '10 keys written, 0 unchanged\n' });
});

test('an import that fails reports that it has written keys', async () => {
  expect(await system.conclavectl('quota set few/ --keys 2'.split(' '))).toMatchObject({ code: 0 });
  const importOf = (first: number) => {
    const lines = [0, 1, 2].map((i) => `{"key":"few/${first + i}","value":"v"}\n`);
    return system.conclavectl('import - --max-txn-ops 3'.split(' '), lines.join(''));
  };
  const { code, stderr } = await importOf(0);
  expect([code, stderr]).toEqual([1, expect.stringContaining('stopped: 2 keys written')]);
  expect((await importOf(5)).stderr).not.toContain('stopped');
});

test('the undo command deletes a restored leased key, but no later registration', async () => {
  const { client } = system;
  const [own, other] = [
    await client.leases.grant({ ttl: 600 }),
    await client.leases.grant({ ttl: 600 }),
  ];
  await client.kv.put('leased/drained', 'v', { lease: own });
  const revision = await system.revision();
  await client.kv.delete('leased/drained');
  const { stderr } = await rollback(`leased/ --to-revision ${revision} --yes`);
  await client.kv.put('leased/later', 'v', { lease: other });
  expect(await contents('leased/')).toHaveLength(2);
  const undo = /To undo: conclavectl rollback (.*)/.exec(stderr)?.[1];
  expect(await rollback(`${undo} --yes`)).toMatchObject({ code: 0 });
  expect(await contents('leased/')).toEqual(['leased/later=v']);
});

test('diff and rollback need permission only for the prefix, and errors name what is denied', async () => {
  const { kv } = system.client;
  await kv.put('team/a', '1');
  const revision = await system.revision();
  const lease = await system.client.leases.grant({ ttl: 600 });
  for (const key of ['team/leased', 'shared/a']) await kv.put(key, '1', { lease });
  const later = await system.revision();
  await kv.delete(prefix('team/'));
  await kv.delete('shared/a');
  await kv.put('secret', '1', { lease });
  const run = (words: string) => system.conclavectl(words.split(' '));
  for (const words of [
    'user add root:secret',
    'user grant-role root root',
    'role add team',
    'role grant-permission team readwrite --prefix team/',
    'role grant-permission team read --prefix shared/',
    'user add ann:secret',
    'user grant-role ann team',
    'auth enable',
  ]) {
    expect(await run(words)).toMatchObject({ code: 0 });
  }
  try {
    const diff = await run(`diff team/ --prefix --rev ${revision} --user ann:secret`);
    expect(diff).toMatchObject({ code: 0, stdout: expect.stringContaining('deleted team/a') });
    const restored = await rollback(`team/ --to-revision ${revision} --yes --user ann:secret`);
    expect(restored).toMatchObject({ code: 0, stdout: expect.stringContaining('1 key restored') });
    const denied = async (keys: string): Promise<string> =>
      (await rollback(`${keys} --to-revision ${later} --yes --user ann:secret`)).stderr;
    expect(await denied('team/')).toMatch(/attaching key team\/leased to lease [\da-f]+ requires/);
    expect(await denied('shared/')).toContain('key shared/a requires read and write permission');
    expect(await denied('secret')).toContain('read permission for the prefix secret');
  } finally {
    await run('auth disable --user root:secret');
  }
});

test('doctor counts the continuous backup', async () => {
  await system.uploaded();
  const { stdout } = await system.conclavectl(['doctor', '-w', 'json']);
  const codes = JSON.parse(stdout).findings.map(({ code }: { code: string }) => code);
  expect(codes).toContain('one-member');
  expect(codes.filter((code: string) => code.includes('backup'))).toEqual([]);
});

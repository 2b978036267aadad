/**
 * Compares the lease, lock, elect and watch subcommands of conclavectl with etcdctl: their output,
 * their exit codes, and the commands that they run.
 */
import { spawn } from 'node:child_process';
import { sampledEach } from '@conclave/testkit/exhaustive';
import {
  type ArgsOf,
  CtlPair,
  type StoreKind,
  normalizeVersion,
  masked,
  normalizeResult,
} from '../testing/etcd/ctl-pair.js';
import { type CommandResult, type TestProcess, bundle, run, until } from '../testing/process.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

const isNewest = PEER_ETCD.minor >= 7;

const againstEach = sampledEach<StoreKind>(describe, ['member'], ['etcd']);

againstEach('against two servers of kind %s', (kind) => {
  let pair: CtlPair;
  const running: TestProcess[] = [];

  beforeAll(async () => {
    pair = await CtlPair.start(kind);
  });
  afterAll(async () => {
    await Promise.all(running.map((process) => process.stop()));
    await pair?.stop();
  });

  async function same(
    args: string | ArgsOf,
    input = '',
    env: Record<string, string> = {},
  ): Promise<[CommandResult, CommandResult]> {
    const all = typeof args === 'string' ? args.split(' ') : args;
    const [theirs, own] = await pair.both(all, input, env);
    const line = typeof all === 'function' ? all(1) : all;
    expect({ line, ...normalizeResult(own) }).toEqual({ line, ...normalizeResult(theirs) });
    return [theirs, own];
  }

  function started(line: string, env: Record<string, string> = {}): [TestProcess, TestProcess] {
    const both = pair.started(line.split(' '), env);
    running.push(...both);
    return both;
  }

  /** Waits until both programs have printed `last`, and compares their output. */
  async function alike(both: readonly TestProcess[], last: string): Promise<string> {
    await until(`both print ${last}`, () => both.every(({ output }) => output.includes(last)));
    const outputs = (): string[] => both.map(({ output }) => normalizeVersion(masked(output)));
    // An event is printed in several writes. After a timeout, the assertion shows the difference.
    await until('the outputs are equal', () => new Set(outputs()).size === 1).catch(() => null);
    const [theirs, own] = outputs();
    expect(own).toBe(theirs);
    return own ?? '';
  }

  test('leases are granted, listed, renewed and revoked', async () => {
    for (const form of ['simple', 'json', 'fields']) {
      await same(`lease grant 100 -w ${form}`);
    }
    const granted = await same('lease grant 100');
    const ids = granted.map(({ stdout }) => /lease (\S+) granted/.exec(stdout)?.[1] ?? '');
    const of = (line: string): ArgsOf => {
      return (side) =>
        line.split(' ').map((word) => (word === 'ID' ? (ids[side] as string) : word));
    };
    await same(of('put leased/a 1 --lease ID'));
    for (const form of ['simple', 'json', 'fields']) {
      await same(of(`lease timetolive ID --keys -w ${form}`));
      await same(of(`lease timetolive -w ${form} ID`));
      await same(of(`lease keep-alive --once ID -w ${form}`));
      await same(of(`get leased/a -w ${form}`));
      await same(`lease timetolive 1234 -w ${form}`);
    }
    // etcd lists a lease's keys in any order, so the second key is attached only now.
    await same(of('put leased/b 1 --lease ID'));
    await same(of('lease revoke ID'));
    await same(of('lease revoke ID'));
    await same(of('lease keep-alive ID'));
    await same(of('lease keep-alive --once ID'));
    await same('get leased/ --prefix');
    const [theirs, own] = await pair.both(['lease', 'list']);
    expect(own.stdout.split('\n')[0]).toBe(theirs.stdout.split('\n')[0]);
    for (const line of [
      'lease list -w table',
      'lease grant',
      'lease grant x',
      'lease grant 10000000000',
      'lease grant 1 2',
      'lease revoke',
      'lease revoke zz',
      'lease timetolive',
      'lease timetolive 0x1',
      'lease keep-alive',
      'lease keep-alive 99999999999999999',
      'put a b --lease 77',
    ]) {
      await same(line);
    }
  });

  test('a watch prints each event, in every format', async () => {
    await same('put w/a 1');
    const revision = await pair.both(['get', 'w/a', '-w', 'json']);
    const [from] = revision.map(({ stdout }) => /"mod_revision":(\d+)/.exec(stdout)?.[1]);
    const both = ['simple', 'json', 'fields'].map((form) =>
      started(`watch w/ --prefix --prev-kv --rev ${from} -w ${form}`),
    );
    // Simultaneous events can arrive in one response or in two.
    for (const [i, one] of both.entries())
      await alike(one, ['w/a', Buffer.from('w/a').toString('base64'), '"w/a"'][i] as string);
    await same('put w/a 2');
    await same('put w/b <&>');
    await same('del w/a');
    await same('put w/last end');
    const last = ['w/last', Buffer.from('w/last').toString('base64'), '"w/last"'];
    for (const [i, one] of both.entries()) await alike(one, last[i] as string);
  });

  test('a watch runs a command for each event, and passes it the event', async () => {
    const script =
      'printf "%s\\n" "$ETCD_WATCH_REVISION $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE"';
    const line = ['watch', 'x/', 'x0', '--rev', '1', '--', 'sh', '-c', script];
    await same('put x/a 1');
    const both = pair.started(line);
    running.push(...both);
    await alike(both, '"x/a"');
    await same(['put', 'x/b', 'two "words"\n']);
    await same('del x/a');
    await same('put x/last end');
    expect(await alike(both, '"x/last"')).toContain('"PUT" "x/b" "two \\"words\\"\\n"');
    const failing = [...line.slice(0, 5), '--', 'sh', '-c', 'exit 7'];
    const [theirs, own] = await pair.both(failing);
    expect([own.code, own.stdout]).toEqual([theirs.code, theirs.stdout]);
  });

  test('a watch reads its keys from environment variables', async () => {
    await same('put env/a 1');
    const env = { ETCDCTL_WATCH_KEY: 'env/', ETCDCTL_WATCH_RANGE_END: 'env0' };
    await alike(started('watch --rev 1', env), 'env/a\n1\n');
    await alike(started('watch --rev 1 -- echo $done', env), '$done');
  });

  test('interactive mode accepts several watches', async () => {
    await same('put typed/a 1');
    await same('put typed/b 2');
    const lines = [
      'nonsense',
      'watch',
      'watch a b --prefix',
      'watch typed/a --rev 1',
      'watch "typed/b" --rev 1 -- echo b',
    ];
    const outputs = ['', ''];
    const both = pair.endpoints.map((endpoint, i) => {
      const env = { ...process.env, ETCDCTL_ENDPOINTS: endpoint };
      const [file, ...args] = i === 0 ? [PEER_ETCD.etcdctl] : [process.execPath, bundle('cli')];
      const child = spawn(file as string, [...args, 'watch', '-i'], { env });
      child.stdout.on('data', (chunk) => (outputs[i] += String(chunk)));
      child.stderr.on('data', (chunk) => (outputs[i] += String(chunk)));
      return child;
    });
    const ended = both.map((child) => new Promise((resolve) => child.on('close', resolve)));
    for (const [i, line] of lines.entries()) {
      for (const child of both) child.stdin.write(`${line}\n`);
      const last = ['nonsense', 'not provided', 'exclusive', 'typed/a\n1\n', '\nb\n'][i] as string;
      await until(last, () => outputs.every((text) => text.includes(last)));
    }
    for (const child of both) child.stdin.end();
    const codes = await Promise.all(ended);
    expect(codes).toEqual([3, 3]);
    const [theirs, own] = outputs.map(normalizeVersion);
    expect(own).toBe(theirs);
  });

  test('a watch that the server cancels exits with code 5', async () => {
    const answers = await Promise.all([same('put c 1'), same('put c 2'), same('put c 3')]);
    expect(answers).toHaveLength(3);
    const [{ stdout }] = await pair.both(['get', 'c', '-w', 'json']);
    const revision = /"revision":(\d+)/.exec(stdout)?.[1] ?? '';
    await Promise.all(pair.endpoints.map((endpoint) => compact(endpoint, revision)));
    const [, own] = await same('watch c --rev 1');
    expect(own.code).toBe(5);
    await same('watch c --rev 1 -w json');
  });

  async function compact(endpoint: string, revision: string): Promise<void> {
    const result = await run('etcdctl', ['--endpoints', endpoint, 'compaction', revision]);
    expect(result.stdout).toContain('compacted');
  }

  test('a lock is exclusive, and is held until a signal arrives', async () => {
    const both = started('lock l');
    const [, own] = both;
    await until('both hold it', () => both.every(({ output }) => /^l\/\w+\n\n$/.test(output)));
    expect(masked(own.output)).toBe(masked(both[0].output));
    // Each program waits for the lock that the other program holds.
    const next = pair.crossed(['lock', 'l']);
    running.push(...next);
    await until('both wait', async () => {
      const [theirs, ours] = await pair.both(['get', 'l/', '--prefix', '--keys-only']);
      return [theirs, ours].every(({ stdout }) => stdout.split('\n').length === 5);
    });
    expect(next.map(({ output }) => output)).toEqual(['', '']);
    for (const process of both)
      expect(await process.stop('SIGINT')).toEqual({ code: 0, signal: null });
    await until('both have it', () => next.every(({ output }) => /^l\/\w+\n\n$/.test(output)));
    for (const process of next)
      expect(await process.stop('SIGTERM')).toEqual({ code: 0, signal: null });
  });

  test('a command under a lock receives the lock key, and its exit code is returned', async () => {
    const script = 'echo ${ETCD_LOCK_KEY%/*} $ETCD_LOCK_REV';
    await same(['lock', 'cmd', '--', 'sh', '-c', `${script}; exit 0`]);
    await same('lock cmd echo plain');
    await same('lock');
    await same('lock a --ttl x');
    const failed = ['lock', 'cmd', '--', 'sh', '-c', 'exit 3'];
    if (isNewest) {
      await same(failed);
      await same('lock cmd no-such-command');
      await same(['lock', 'cmd', '--', 'sh', '-c', 'kill -9 $$']);
    } else expect((await pair.both(failed))[1].code).toBe(3);
    const [, own] = await pair.both(['get', 'cmd/', '--prefix']);
    expect(own.stdout).toBe('');
  });

  test('an election is won, observed and resigned', async () => {
    const listening = started('elect e -l');
    const first = started('elect e one');
    await until('both lead', () => first.every(({ output }) => /^e\/\w+\none\n$/.test(output)));
    await alike(listening, 'one\n');
    const second = started('elect e two');
    await until('both campaign', async () => {
      const stands = await pair.both(['get', 'e/', '--prefix', '--keys-only']);
      return stands.every(({ stdout }) => stdout.split('\n').length === 5);
    });
    for (const process of first)
      expect(await process.stop('SIGINT')).toEqual({ code: 0, signal: null });
    await until('the second ones lead', () =>
      second.every(({ output }) => output.endsWith('two\n')),
    );
    await alike(listening, 'two\n');
    for (const process of [...second, ...listening]) {
      expect(await process.stop('SIGTERM')).toEqual({ code: 0, signal: null });
    }
    for (const line of ['elect', 'elect a', 'elect a b -l', 'elect a b c']) await same(line);
  });
});

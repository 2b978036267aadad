/** Compares the `make-mirror` and `check` subcommands of conclavectl with etcdctl. */
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { TestCluster } from '../testing/cluster/cluster.js';
import { CtlPair, normalizeResult } from '../testing/etcd/ctl-pair.js';
import { type CommandResult, TestProcess, bundle, runApp, until } from '../testing/process.js';

let pair: CtlPair;
let destinations: readonly TestCluster[];
const running: TestProcess[] = [];

beforeAll(async () => {
  const clusters = [0, 1].map(() => TestCluster.start({ members: 1 }));
  [pair, destinations] = await Promise.all([CtlPair.start('member'), Promise.all(clusters)]);
});
afterAll(async () => {
  await Promise.all(running.map((process) => process.stop()));
  await Promise.all([pair?.stop(), ...(destinations ?? []).map((cluster) => cluster.stop())]);
});

async function both(line: string, input = ''): Promise<void> {
  const [theirs, own] = await pair.both(line.split(' '), input);
  expect({ line, ...normalizeResult(own) }).toEqual({ line, ...normalizeResult(theirs) });
}

/** Returns the content of both mirrors. */
async function mirrored(): Promise<readonly string[]> {
  const read = destinations.map((cluster) => cluster.etcdctl(['get', '', '--prefix']));
  return (await Promise.all(read)).map(({ stdout }) => stdout);
}

function started(line: string): void {
  const words = line.split(' ');
  running.push(...pair.started((side) => [...words, destinations[side]?.endpoints ?? '']));
}

test('a mirror copies existing keys and later changes to its own prefix', async () => {
  for (let i = 0; i < 5; i++) await both(`put m/${i} of-${i}`);
  await both('put other 1');
  started('make-mirror --prefix m/ --dest-prefix copy/m/');
  await until('both have all keys', async () => {
    return (await mirrored()).every((text) => text.includes('copy/m/4'));
  });
  await both('put m/0 new');
  await both('del m/1');
  await both('txn', '\nput m/t1 a\nput m/t2 b\ndel m/2\n\n\n');
  await both('put m/last end');
  await until('both have the last change', async () => {
    return (await mirrored()).every((text) => text.includes('end'));
  });
  const [theirs, own] = await mirrored();
  expect(own).toBe(theirs);
  expect(own).toContain('copy/m/0\nnew\n');
  expect(own).not.toMatch(/m\/m|other|m\/1/);
});

test('a mirror waits for its destination and then continues', async () => {
  const [, destination] = destinations;
  const [member] = destination?.members ?? [];
  if (destination === undefined || member === undefined) throw new Error('a destination');
  await member.process.stop('SIGKILL');
  await pair.both(['put', 'm/meanwhile', '1']);
  await pair.both(['del', 'm/3']);
  destination.startMember(member);
  await destination.ready();
  await until('all is there', async () => {
    const text = (await mirrored())[1] ?? '';
    return text.includes('copy/m/meanwhile') && !text.includes('copy/m/3');
  });
});

test('make-mirror and check reject what etcdctl rejects', async () => {
  for (const line of [
    'make-mirror',
    'make-mirror a b',
    'check perf --load huge',
    'check datascale --load huge',
  ]) {
    await both(line);
  }
  await both('put /etcdctl-check-perf/x 1');
  await both('check perf');
  await both('put /etcdctl-check-datascale/x 1');
  await both('check datascale');
  await both('del /etcdctl-check- --prefix');
});

function ask(...args: readonly string[]): Promise<CommandResult> {
  return runApp('cli', ['--endpoints', pair.endpoints[1], ...args], { timeoutMs: 120_000 });
}

async function expectNoKeysLeft(): Promise<void> {
  const left = await ask('get', '/etcdctl-check-', '--prefix', '--keys-only');
  expect(left).toMatchObject({ code: 0, stdout: '' });
}

test('check datascale reports its measurement and leaves no keys', async () => {
  const scale = await ask('check', 'datascale', '--auto-compact', '--auto-defrag');
  expect(scale.stdout).toMatch(
    /^Start data scale check for work load \[10000 key-value pairs, 1024 bytes per key-value, 50 concurrent clients\]\.\nCompacting with revision \d+\nCompacted with revision \d+\nDefragmenting "\S+"\nDefragmented "\S+"\nPASS: Approximate system memory used : -?[\d.]+ MB\.\n$/,
  );
  await expectNoKeysLeft();
});

// As in etcdctl, the check always writes for a minute.
exhaustiveOnly(test)('check perf reports its verdict and leaves no keys', async () => {
  const perf = await ask('check', 'perf');
  // The check may fail on a busy machine, in which case it must report the failure.
  const isPassed = !/too (low|long|high)/.test(perf.stdout);
  expect(perf.stdout).toMatch(/Throughput.* \d+ writes\/s\n.*request took.*\d+\.\d{6}s\n.*Stddev/);
  expect(perf.stdout.endsWith(isPassed ? '\nPASS\n' : '\nFAIL\n')).toBe(true);
  expect(perf.code).toBe(isPassed ? 0 : 1);
  await expectNoKeysLeft();
});

test.each(['perf', 'datascale'])('an interrupted check %s does not pass', async (check) => {
  const at = ['--endpoints', pair.endpoints[1]];
  const words = [bundle('cli'), ...at, 'check', check, '--load', 'm'];
  const checking = new TestProcess(process.execPath, words);
  running.push(checking);
  const keys = ['get', `/etcdctl-check-${check}/`, '--prefix', '--keys-only', '--limit', '1'];
  const left = async (): Promise<string> => (await runApp('cli', [...at, ...keys])).stdout;
  await until('it has begun', async () => (await left()) !== '');
  expect(await checking.stop('SIGINT')).toEqual({ code: 1, signal: null });
  expect(checking.output).toContain('interrupted');
  expect(await left()).toBe('');
});

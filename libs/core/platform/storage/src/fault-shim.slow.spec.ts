/**
 * Runs a child process under the LD_PRELOAD shim in tools/fault-injection, which injects errors and power
 * loss below node:fs and RocksDB. Requires gcc. disk-faults.slow.spec.ts covers the log without it.
 */
import { spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { buildSync } from 'esbuild';
import { Random, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { hasPrerequisite, requiring } from '@conclave/testkit/prerequisites';
import { RocksEngine } from './rocksdb/rocks-engine.js';
import { createFormat1 } from './testing/engine-driver.js';
import { checkEntries, close, makeLog, openAt } from './testing/log-driver.js';
import { outcome, temporaryDirectory } from './testing/temporary.js';

const ROOT = path.resolve(__dirname, '../../../../..');
const SEED = testSeed(process.env);
/** Set ROUNDS=500 for a longer run. */
const ROUNDS = Number(process.env['ROUNDS'] ?? 2);

const build = spawnSync(
  process.execPath,
  [
    path.join(ROOT, 'tools/run.cjs'),
    path.join(ROOT, 'tools/fault-injection/build.ts'),
    path.join(temporaryDirectory(), 'faults.so'),
  ],
  { encoding: 'utf8' },
);
const library = build.stdout.trim();
// The build exits with code 3 on a machine that cannot compile the shim.
const COMPILER = 'gcc on Linux';
const under = requiring(describe, COMPILER, hasPrerequisite(COMPILER, build.status !== 3));

let child = '';

function run(what: string, directory: string, count: number, env: Record<string, string>) {
  const { stdout, status } = spawnSync(process.execPath, [child, what, directory, `${count}`], {
    encoding: 'utf8',
    timeout: 30_000,
    env: { ...process.env, ...env, LD_PRELOAD: library, FAULT_PATH: directory },
  });
  const lines = stdout.trim().split('\n');
  const promises = lines.filter((line) => /^(acknowledged|flushed) /.test(line));
  const last = Number(promises.at(-1)?.split(' ')[1] ?? 0);
  const failure = lines.find((line) => line.startsWith('failed ')) ?? null;
  const afterFailure = failure === null ? 0 : lines.length - 1 - lines.indexOf(failure);
  return { last, failure, afterFailure, status, lines };
}

/** Verifies the log's entries and returns its last index. */
async function lastOfLog(directory: string, seed: number): Promise<number> {
  const result = openAt(directory);
  if (!result.ok) throw new Error(`SEED=${seed}: ${result.code}: ${result.message}`);
  checkEntries(result.log);
  await close(result.log);
  return result.log.lastIndex;
}

/** Returns the engine's last batch number, and verifies that every batch up to it is complete. */
async function lastOfEngine(directory: string): Promise<number> {
  const engine = await RocksEngine.open(directory);
  const get = (keys: string[]): Promise<(string | null)[]> =>
    new Promise((resolve, reject) =>
      engine.get(keys.map(encodeUtf8), (failure, values) => {
        if (failure !== null) reject(new Error(failure.message));
        else resolve(values.map((value) => (value ? Buffer.from(value).toString() : null)));
      }),
    );
  const last = Number((await get(['last']))[0] ?? 0);
  for (let n = 1; n <= last + 1; n++) {
    const rows = await get(Array.from({ length: 10 }, (_, i) => `${n}/${i}`));
    expect(rows.filter((row) => row !== null)).toHaveLength(n <= last ? 10 : 0);
  }
  await outcome((done) => engine.close(done));
  return last;
}

const ADDONS = ['rocksdb-native', '@toondepauw/node-zstd'];

jest.setTimeout(60_000 + ROUNDS * 2_000);

under('under the fault shim', () => {
  beforeAll(() => {
    expect(build.status).toBe(0);
    child = path.join(temporaryDirectory(), 'child.js');
    buildSync({
      entryPoints: [path.join(__dirname, 'testing/fault-child.ts')],
      bundle: true,
      platform: 'node',
      conditions: ['@conclave/source'],
      alias: Object.fromEntries(ADDONS.map((name) => [name, require.resolve(name)])),
      external: ADDONS.map((name) => require.resolve(name)),
      outfile: child,
    });
  });
  test.each([
    ['EIO on a write', { FAULT_CALLS: 'write', FAULT_AFTER: '40' }, 'failed EIO'],
    ['EIO once', { FAULT_CALLS: 'write', FAULT_AFTER: '33', FAULT_TIMES: '1' }, 'failed EIO'],
    ['EIO on a sync', { FAULT_CALLS: 'sync', FAULT_AFTER: '2' }, 'failed EIO'],
    [
      'ENOSPC after a short write',
      { FAULT_CALLS: 'write', FAULT_AFTER: '50', FAULT_ERRNO: 'ENOSPC', FAULT_SHORT: '70' },
      'failed ENOSPC',
    ],
  ])('%s stops the process, and acknowledged entries survive', async (_name, env, failure) => {
    const directory = temporaryDirectory();
    makeLog(directory);
    const ended = run('log', directory, 200, env);
    expect(ended).toMatchObject({ failure, afterFailure: 0, status: 1 });
    const found = await lastOfLog(directory, 0);
    expect([ended.last, ended.last + 1]).toContain(found);
  });

  test('acknowledged log entries survive power loss', async () => {
    for (let round = 0; round < ROUNDS; round++) {
      const seed = SEED + round;
      const random = new Random(seed);
      const directory = temporaryDirectory();
      makeLog(directory);
      for (let crash = 0; crash < 2; crash++) {
        const ended = run('log', directory, 100, {
          POWER_LOSS_AFTER: `${random.below(120)}`,
          POWER_LOSS_SEED: `${random.below(1 << 30)}`,
        });
        const found = await lastOfLog(directory, seed);
        if (ended.last > 0 && found !== ended.last && found !== ended.last + 1) {
          throw new Error(`SEED=${seed}: ${found} found, ${ended.last} acknowledged`);
        }
      }
    }
  });

  test('after power loss, the engine has only complete batches, including all flushed ones', async () => {
    for (let round = 0; round < ROUNDS; round++) {
      const seed = SEED + round;
      const random = new Random(seed);
      const directory = path.join(temporaryDirectory(), 'state');
      // The first batch migrates the directory.
      await createFormat1(directory, { last: '0' });
      for (let crash = 0; crash < 2; crash++) {
        const ended = run('engine', directory, 10, {
          POWER_LOSS_AFTER: `${random.below(250)}`,
          POWER_LOSS_SEED: `${random.below(1 << 30)}`,
        });
        const found = await lastOfEngine(directory).catch((error: unknown) => {
          throw new Error(`SEED=${seed} in ${directory}`, { cause: error });
        });
        if (found < ended.last) {
          throw new Error(`SEED=${seed}: batch ${found} found, ${ended.last} flushed`);
        }
      }
    }
  });
});

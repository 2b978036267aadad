/**
 * A short run of the most important faults of `npm run chaos`, or of all of them. Each run checks
 * every response, every watch, the leases and the hashes of all members, and passes a history
 * to Porcupine.
 */
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { hasPrerequisite, requiring, testWithPrograms } from '@conclave/testkit/prerequisites';
import { hasChecker } from '../testing/checkers.js';
import { type Operation, checkLinearizable } from '../testing/chaos/porcupine.js';
import { FAULT_NAMES, reportLines, runChaos } from '../testing/chaos/run.js';

const SEED = testSeed(process.env);
const TEST_MS = 300_000;

type Row = [faults: string, members: number, pauseMs: number];

/** Returns the history with one read that misses a write which was acknowledged before it began. */
function withStaleRead(history: readonly Operation[]): Operation[] {
  const writes = history.filter(({ type, outcome }) => type !== 'get' && outcome === 'ok');
  const read = history.find(
    ({ type, key, startUs }) =>
      type === 'get' && writes.some((write) => write.key === key && write.endUs < startUs),
  );
  expect(read).toBeDefined();
  return history.map((one) => (one === read ? { ...one, value: '' } : one));
}

sampledEach<Row>(
  requiring(
    testWithPrograms('gcc'),
    'Porcupine',
    hasPrerequisite('Porcupine', hasChecker('porcupine')),
  ),
  [['partition-one-way disk-eio power-loss disk-stall move-leader', 3, 60]],
  [
    // kill-rounds.spec.ts also kills members. The tests of start-up and of doctor also pause a member
    // and stall the disk of a single member.
    ...FAULT_NAMES.map((name): Row => [`${name} ${name}`, 3, 4]),
    ['disk-stall', 1, 4],
  ],
)(
  'nothing is lost under %s, with %i members and %i ms between requests',
  async (names, members, pauseMs) => {
    const lines: string[] = [];
    const log = (line: string): number => lines.push(line);
    const faults = names.split(' ');
    const length = { rounds: faults.length, minutes: Infinity, restMs: 100 };
    const options = { faults, members, pauseMs, seed: SEED, log, ...length };
    const report = await runChaos(options).catch((error: Error) => {
      throw new Error(`SEED=${SEED}: ${error.message}\n${lines.join('\n')}`);
    });
    if (typeof report === 'string') throw new Error(report);
    console.log(reportLines(options, report).join('\n'));
    expect(report.writes).toBeGreaterThan(0);
    const swaps = report.history.filter(({ type, outcome }) => type === 'swap' && outcome === 'ok');
    const protocols = new Set(swaps.map(({ path }) => path.split(' ')[0]));
    expect(protocols).toEqual(new Set(['gRPC', 'SDK', 'HTTP']));
    expect(() => checkLinearizable(withStaleRead(report.history))).toThrow('is not linearizable');
  },
  TEST_MS,
);

test('fault names are unique', () => {
  expect(new Set(FAULT_NAMES).size).toBe(FAULT_NAMES.length);
});

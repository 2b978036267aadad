/**
 * A short run of the most important faults; `npm run chaos` offers all of them. Each run checks
 * every response, every watch, the leases and the hashes of all members.
 */
import { testSeed } from '@conclave/testkit';
import { isExhaustive, sampledEach } from '@conclave/testkit/exhaustive';
import { FAULT_NAMES, reportLines, runChaos } from '../testing/chaos/run.js';

const SEED = testSeed(process.env);
const TEST_MS = 120_000;
const PACING = { restMs: 100, pauseMs: isExhaustive ? 4 : 30 };

sampledEach<[fault: string, members: number, rounds: number]>(
  test,
  [
    ['kill', 3, 2],
    ['partition-one-way', 3, 2],
    ['disk-eio', 3, 1],
    ['power-loss', 3, 1],
    ['disk-stall', 3, 1],
  ],
  [
    // The tests of start-up and of doctor also pause a member and stall the disk of a single member.
    ['sigstop', 3, 1],
    ['disk-stall', 1, 1],
  ],
)(
  'nothing is lost under %s, %i members',
  async (fault, members, rounds) => {
    const lines: string[] = [];
    const log = (line: string): number => lines.push(line);
    const options = { fault, members, rounds, minutes: 1, seed: SEED, log, ...PACING };
    const report = await runChaos(options).catch((error: Error) => {
      throw new Error(`SEED=${SEED}: ${error.message}\n${lines.join('\n')}`);
    });
    // Disk faults are skipped if gcc is missing.
    console.log(typeof report === 'string' ? report : reportLines(options, report).join('\n'));
    if (typeof report !== 'string') expect(report.writes).toBeGreaterThan(0);
  },
  TEST_MS,
);

test('fault names are unique', () => {
  expect(new Set(FAULT_NAMES).size).toBe(FAULT_NAMES.length);
});

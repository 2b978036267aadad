/** The `hosts` command: latency on realistic networks and disks, and while the leader's machine is sick. */
import * as os from 'node:os';
import { type Options, defineCommand, log, messageOf, selection } from '../../command.js';
import { type Program, SERVER_FLAGS, programsOf } from '../cluster.js';
import { RESULT_FLAGS, figuresText, measureOrPublish } from '../page.js';
import type { Figures, ResultsFile } from '../results.js';
import { HOSTS, table } from './report.js';
import { checkLimit, checkRig } from './rig-check.js';
import { enterNamespaces } from './rig.js';
import { SCENARIOS, type Scenario } from './scenarios.js';
import { Testbed } from './testbed.js';

const FLAGS = {
  only: ['', `Scenarios: ${Object.keys(SCENARIOS).join(', ')}`],
  rounds: [3, 'Rounds, each on new clusters'],
  peer: ['', 'Also measure this etcd'],
  logs: [false, 'Print the output of the servers after each round'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

export const hosts = defineCommand(
  'Measure latency on slow networks and disks, and with a sick leader',
  FLAGS,
  (options) => measureOrPublish(HOSTS, options, (file) => measure(options, file)),
);

async function measure(options: Options<typeof FLAGS>, file: ResultsFile): Promise<string[]> {
  const ids = selection('only', options.only, Object.keys(SCENARIOS));
  const programs = programsOf(options);
  await enterNamespaces();
  await Promise.all(
    programs.map(async (program) => {
      const testbed = await Testbed.start(program, 3);
      await checkRig(testbed);
      await testbed.stop();
    }),
  );
  for (const id of ids) {
    for (let round = 0; round < options.rounds; round++) {
      try {
        const all = await runRound(SCENARIOS[id]!, programs, options.logs);
        for (const [i, { name }] of programs.entries()) {
          const figures = { ...all[i], loadAverage: os.loadavg()[0]! };
          log(`${id}, ${name}: ${figuresText(figures)}`);
          file.record(id, { x: null }, name, figures);
        }
      } catch (error) {
        log(`${id} FAILED: ${messageOf(error)}`);
        process.exitCode = 1;
      }
      programs.reverse();
    }
  }
  return table(file.results);
}

async function runRound(scenario: Scenario, programs: readonly Program[], printsLogs: boolean) {
  const { members, conditions, isConcurrent, rows } = scenario;
  const testbeds = await Promise.all(
    programs.map((one) => Testbed.start(one, members, conditions)),
  );
  const run = async (testbed: Testbed): Promise<Figures> => {
    const figures = await scenario.run(testbed);
    testbed.cluster.assertRunning();
    for (const [, figure, limit] of rows) {
      checkLimit(`${figure} of ${testbed.cluster.program.name}`, figures[figure] ?? limit, limit);
    }
    return figures;
  };
  try {
    if (members > 1) await Promise.all(testbeds.map((testbed) => testbed.warmUp()));
    if (isConcurrent) return await Promise.all(testbeds.map(run));
    const all: Figures[] = [];
    for (const testbed of testbeds) all.push(await run(testbed));
    return all;
  } finally {
    for (const { harness } of printsLogs ? testbeds.map(({ cluster }) => cluster) : []) {
      for (const { name, process } of [...harness.members, ...harness.gateways]) {
        log(`output of ${name}:\n${process.output}`);
      }
    }
    await Promise.all(testbeds.map((testbed) => testbed.stop()));
  }
}

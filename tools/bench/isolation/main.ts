/** The `isolation` command: measures a well-behaved client while the cluster is under stress. */
import { SERVER_FLAGS, conclaveProgram, etcdProgram } from '../cluster.js';
import { type Options, defineCommand, log, selection } from '../../command.js';
import { RESULT_FLAGS, figuresText, measureOrPublish } from '../page.js';
import { GATEWAY, OURS, type ResultsFile } from '../results.js';
import { ISOLATION, type IsolationPoint, SCENARIOS, table } from './report.js';
import { runTrial } from './trial.js';

const FLAGS = {
  only: ['', `Scenarios to run: ${Object.keys(SCENARIOS).join(', ')}`],
  peer: ['', 'Also measure this etcd'],
  members: [3, 'Cluster size; the slow disk scenarios need at least 3'],
  gateway: [
    false,
    'Connect through a gateway; without --only, the floods and slow disks run both ways',
  ],
  rounds: [1, 'Number of rounds'],
  seconds: [8, 'Duration of a continuous load'],
  scale: [1, 'Multiplies the number of keys, revisions and leases'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

export const isolation = defineCommand(
  'Measure one client while another overloads the cluster',
  FLAGS,
  (options) => measureOrPublish(ISOLATION, options, (file) => measure(options, file)),
);

/** Fails if Conclave did not complete a scenario. For etcd, that is only a result. */
async function measure(options: Options<typeof FLAGS>, file: ResultsFile<IsolationPoint>) {
  const { members, only, gateway, scale } = options;
  const hasSlowDisk = (name: string): boolean => 'slowDisk' in SCENARIOS[name]!.cause;
  const possible = Object.keys(SCENARIOS).filter((name) => members >= 3 || !hasSlowDisk(name));
  const names = selection('only', only, possible);
  for (let round = 1; round <= options.rounds; round++) {
    for (const name of names) {
      const { cause, isConclaveOnly } = SCENARIOS[name]!;
      const runsBothWays = !only && ('slowDisk' in cause || cause.aggressor === 'flood');
      const ours = gateway ? [GATEWAY] : runsBothWays ? [OURS, GATEWAY] : [OURS];
      const programs = ours.map((system) => ({ ...conclaveProgram(options), name: system }));
      if (options.peer !== '' && !isConclaveOnly) programs.push(etcdProgram(options));
      for (const program of programs) {
        const figures = await runTrial(program, cause, options);
        log(`${program.name}, round ${round}, ${name}: ${figuresText(figures)}`);
        file.record(name, { x: scale, members }, program.name, figures);
        if (!('p99Ms' in figures) && ours.includes(program.name)) process.exitCode = 1;
      }
    }
  }
  return table(file.results);
}

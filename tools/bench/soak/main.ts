/** The `soak` command. */
import * as fs from 'node:fs';
import { Cluster } from '../kubernetes/cluster.js';
import { Flags, WORKLOAD_FLAGS } from '../kubernetes/flags.js';
import { newDirectory } from '../local.mjs';
import { Soak, type SoakOptions } from './soak.js';

const FAULT_INTERVAL_MINUTES = 3;
const FLAG_NAMES = [
  ...WORKLOAD_FLAGS,
  'minutes',
  'rate',
  'faults',
  'down-seconds',
  'growth-percent',
  'growth-minutes',
];

const USAGE = `Usage: npm run bench -- soak [FLAGS]

Runs three members under the Kubernetes workload, kills leaders and followers, and replaces one
member. Exits with code 1 if a write or an event is lost, duplicated or reordered, if hashes differ,
if a member exits or does not recover, or if memory or disk use grows.

  --minutes M           Duration after the fill (60)
  --rate N              Updates per second (1000)
  --pods N              Pods (150000)
  --nodes N             Nodes, each with a lease (5000)
  --pod-bytes N         Size of a pod (4096)
  --faults N            Number of faults (one per ${FAULT_INTERVAL_MINUTES} minutes, at least 3)
  --down-seconds S      Time between a kill and the restart (5)
  --compact-seconds S   Interval between compactions (60)
  --growth-percent P    Allowed growth from the second quarter of the run to the last (15)
  --growth-minutes M    Check growth only in a run of at least this duration (20)
  --node FILE           The conclave-node bundle (dist/conclave-node.js)
  --node-flags="..."    Additional flags for the members
  --dir DIR             Parent of the data directories (a temporary directory)
  --json FILE           Also write the summary and the memory and disk samples to FILE
`;

/** Returns the exit code, and passes a cleanup function to `onStart`. */
export async function main(
  args: string[],
  onStart: (stop: () => Promise<void>) => void,
): Promise<number> {
  const flags = new Flags(args, FLAG_NAMES);
  if (flags.has('help')) {
    console.log(USAGE);
    return 0;
  }
  const options = soakOptions(flags);
  const startMs = performance.now();
  const log = (line: string): void => {
    console.log(`${((performance.now() - startMs) / 1_000).toFixed(0).padStart(5)} s  ${line}`);
  };
  const directory = newDirectory({ dir: flags.text('dir') }, log);
  const logDirectory = `${directory}-logs`;
  fs.mkdirSync(logDirectory);
  const cluster = new Cluster(directory, { ...flags.conclave(), logDirectory });
  onStart(() => cluster.stop());
  const soak = new Soak(cluster, options, log);
  await soak.run();
  const { summary, violations, samples } = soak;
  await cluster.stop();
  if (violations.length > 0) summary.push(`member logs: ${logDirectory}`);
  else fs.rmSync(logDirectory, { recursive: true });
  const verdict = violations.length === 0 ? ['PASSED'] : violations.map((one) => `FAILED: ${one}`);
  console.log(['', ...summary, ...verdict].join('\n'));
  if (flags.has('json')) {
    fs.writeFileSync(flags.text('json'), JSON.stringify({ options, summary, violations, samples }));
  }
  return violations.length === 0 ? 0 : 1;
}

function soakOptions(flags: Flags): SoakOptions {
  const minutes = flags.positive('minutes', 60);
  const faults = Math.max(3, Math.ceil(minutes / FAULT_INTERVAL_MINUTES) - 1);
  return {
    ...flags.size({ pods: 150_000, nodes: 5_000, podBytes: 4_096 }),
    seconds: 60 * minutes,
    rate: flags.positive('rate', 1_000),
    faults: flags.integer('faults', faults, 0),
    downSeconds: flags.positive('down-seconds', 5),
    compactSeconds: flags.positive('compact-seconds', 60),
    growthPercent: flags.positive('growth-percent', 15),
    growthSecondsMin: 60 * flags.positive('growth-minutes', 20),
  };
}

/**
 * The soak test. It exits with code 1 if a write or an event is lost, duplicated or reordered, if
 * hashes differ, if a member exits or does not recover, or if memory or disk use grows.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { Cluster, SERVER_FLAGS, type Setup, conclaveProgram } from '../../bench/cluster.js';
import { type Options, defineCommand } from '../../command.js';
import { newResources } from '../../bench/kubernetes/resources.js';
import { Soak } from './soak.js';

const FAULT_INTERVAL_MINUTES = 3;
const FLAGS = {
  minutes: [60, 'Duration after the fill'],
  rate: [1_000, 'Updates per second'],
  pods: [150_000, 'Pods'],
  nodes: [5_000, 'Nodes, each with a lease'],
  podBytes: [4_096, 'Size of a pod'],
  faults: [null, `Number of faults (one per ${FAULT_INTERVAL_MINUTES} minutes, at least 3)`],
  downSeconds: [5, 'Time between a kill and the restart'],
  compactSeconds: [60, 'Interval between compactions'],
  growthPercent: [15, 'Allowed growth from the second quarter of the run to the last'],
  growthMinutes: [20, 'Check growth only in a run of at least this duration'],
  json: ['', 'Also write the summary and the memory and disk samples to this file'],
  ...SERVER_FLAGS,
} as const;

export const kubernetes = defineCommand(
  'Run the Kubernetes workload on three members, with faults',
  FLAGS,
  run,
);

async function run(flags: Options<typeof FLAGS>): Promise<void> {
  const options = {
    ...flags,
    seconds: 60 * flags.minutes,
    faults: flags.faults ?? Math.max(3, Math.ceil(flags.minutes / FAULT_INTERVAL_MINUTES) - 1),
    growthSecondsMin: 60 * flags.growthMinutes,
  };
  const [program, resources] = [conclaveProgram(flags), newResources(flags)];
  const logs = fs.mkdtempSync(path.join(flags.dir, 'conclave-soak-logs-'));
  const configure: Setup['configure'] = (member) => {
    member.flags = [...member.flags, `--log-outputs=stderr,${path.join(logs, member.name)}.log`];
  };
  const cluster = await Cluster.start(program, { members: 3, configure });
  const test = new Soak(cluster, options);
  await test.run(resources);
  await cluster.stop();
  const { summary, violations, samples } = test;
  if (violations.length > 0) summary.push(`member logs: ${logs}`);
  else fs.rmSync(logs, { recursive: true });
  const verdict = violations.length === 0 ? ['PASSED'] : violations.map((one) => `FAILED: ${one}`);
  console.log(['', ...summary, ...verdict].join('\n'));
  if (flags.json)
    fs.writeFileSync(flags.json, JSON.stringify({ options, summary, violations, samples }));
  if (violations.length > 0) process.exitCode = 1;
}

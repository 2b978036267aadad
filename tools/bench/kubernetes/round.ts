/** One round of one system: starts a member, fills it once and runs the selected phases on it. */
import type { Figures } from '../report/results.cjs';
import type { Cluster } from './cluster.js';
import { PHASES, type PhaseContext, type PhaseOptions } from './phases.js';
import { messageOf } from './polling.js';
import type { ClusterSize } from './resources.js';
import { StallMonitor } from './stall-monitor.js';
import { Workload } from './workload.js';

export interface RoundOptions extends PhaseOptions, ClusterSize {
  readonly steps: readonly number[];
  readonly phases: readonly string[];
}

export interface RoundOutput {
  record(phase: string, pods: number, figures: Figures): void;
  log(line: string): void;
}

/** Returns false if a phase failed. The remaining phases still run, unless the member has exited. */
export async function runRound(
  cluster: Cluster,
  options: RoundOptions,
  output: RoundOutput,
): Promise<boolean> {
  await cluster.bootstrap(1);
  const member = cluster.members[0]!;
  const workload = new Workload([member.address.port], options);
  const stalls = options.phases.includes('stall') ? new StallMonitor(member) : null;
  const context = { cluster, member, workload, options, log: output.log };
  let recorded = '';
  const recordPeaks = async (): Promise<void> => {
    await stalls?.poll();
    const peaks = { memoryMib: member.peakMib(), stallMs: stalls?.longestMs ?? null };
    if (JSON.stringify(peaks) !== recorded) output.record('peak', options.pods, peaks);
    recorded = JSON.stringify(peaks);
  };
  let isComplete = true;
  try {
    await fill(context, options, output, recordPeaks);
    for (const [name, phase] of Object.entries(PHASES)) {
      if (!options.phases.includes(name)) continue;
      try {
        output.record(name, options.pods, await phase(context));
      } catch (error) {
        cluster.assertRunning();
        output.log(`${name} FAILED: ${messageOf(error)}`);
        isComplete = false;
      }
      await recordPeaks();
    }
  } catch (error) {
    // The exit of the member explains more than the request that it interrupted.
    cluster.assertRunning();
    throw error;
  } finally {
    stalls?.close();
    workload.close();
  }
  return isComplete;
}

async function fill(
  context: PhaseContext,
  { steps, pods }: RoundOptions,
  output: RoundOutput,
  recordPeaks: () => Promise<void>,
): Promise<void> {
  const { workload, member } = context;
  let fillMs = 0;
  for (const size of [...steps, pods]) {
    fillMs += await workload.fill(size);
    const diskMb = member.diskMb();
    if (size === pods) {
      output.record('fill', pods, { perSecond: (1_000 * workload.objects) / fillMs, diskMb });
    }
    if (steps.length > 0) {
      const reads = await PHASES.page(context);
      await recordPeaks();
      const restartSeconds = (await PHASES.restart(context)).seconds!;
      const memoryMib = member.peakMib();
      output.record('growth', size, { memoryMib, diskMb, restartSeconds, ...reads });
    }
  }
  await recordPeaks();
}

/**
 * An operator undoes a recovery by putting back the disks and flags from before the disaster.
 * Checks I62: if the backup has the revisions of the undone recovery, the cluster skips past them.
 */
import { parseAll, parseSegment } from '@conclave/archive';
import { failSafety } from '../../../failure.js';
import type { World } from '../world.js';
import type { Activity, StepRunner } from './step-runner.js';

/** Long enough for clients to resume, and for a leader to read the backup. */
const USE_MS = 6_000;

/** Saves the disks now, and returns the activity that puts them back. */
export function prepareUndo(
  world: World,
  runner: StepRunner,
  isWhole: () => boolean,
): () => Activity {
  const { members, deployment, coverage, trace } = world;
  const { published } = deployment;
  for (const server of members) runner.stop(server);
  const saved = members.map((server) => {
    const { flags, forceNewCluster } = server;
    return { server, volume: server.image(), settings: { flags, forceNewCluster } };
  });
  for (const server of members) runner.resume(server);
  return function* () {
    yield USE_MS;
    trace.note('operator', 'undoes the recovery');
    for (const server of members) runner.stop(server);
    yield 1_000;
    const segments = parseAll([...(deployment.archive?.objects.keys() ?? [])], parseSegment);
    const archived = Math.max(0, ...segments.map(({ revision }) => revision));
    deployment.published = published;
    for (const { server, volume, settings } of saved) {
      Object.assign(server, settings).mount(volume);
      runner.resume(server);
    }
    if (!(yield* runner.until(isWhole))) return;
    yield USE_MS;
    coverage.count('recovery undone');
    // After accidents, another cluster may be using the archive.
    if (world.scenario.faults.length > 0) return;
    for (const { store } of members.flatMap(({ machine }) => machine ?? [])) {
      const next = store.gaps.writeAfter(store.revision);
      if (next <= archived)
        failSafety('I62', `the next revision is ${next}, but the backup has ${archived}`);
    }
  };
}

/** The disasters for which the manual has a procedure. */
import { type Random, unreachable } from '@conclave/base';
import type { Recovery } from '../accident-scenario.js';
import type { Server } from '../server.js';
import type { World } from '../world.js';
import type { Activity, StepRunner } from './step-runner.js';

export function* strike(
  disaster: Recovery['disaster'],
  { members, deployment }: World,
  runner: StepRunner,
  random: Random,
): Activity {
  const at = random.below(members.length);
  const rotated = [...members.slice(at), ...members.slice(0, at)];
  const quorum = (members.length >> 1) + 1;
  const [majority, minority] = [rotated.slice(0, quorum), rotated.slice(quorum)];
  const stop = (servers: readonly Server[]): void =>
    servers.forEach((one) => runner.stop(one, true));
  const resume = (servers: readonly Server[]): void => servers.forEach((one) => runner.resume(one));
  const lose = (servers: readonly Server[]): void => servers.forEach((one) => runner.empty(one));
  switch (disaster) {
    case 'none':
      return;
    case 'member-loss':
      return lose(rotated.slice(0, 1));
    case 'total-loss':
      return lose(members);
    case 'quorum-loss':
      // The survivors miss some writes, so the backup may be newer.
      if (random.chance(0.4)) {
        stop(minority);
        yield 3_000;
      }
      lose(majority);
      if (random.chance(0.7)) resume(minority);
      if (deployment.bootstrap !== 'static' && random.chance(0.5)) resume(majority);
      return;
    case 'outage': {
      // The power fails just after a write, whose commit index is not yet on disk.
      stop(minority);
      const last = () => majority[0]?.node.lastAcknowledged();
      const before = last();
      yield* runner.until(() => last() !== before);
      stop(majority);
      for (const server of majority) server.isAway = true;
      return resume(minority);
    }
    case 'fork': {
      stop(members);
      const volumes = majority.map((server) => server.image());
      resume(members);
      yield 4_000;
      stop(members);
      majority.forEach((server, i) => server.mount(volumes[i] ?? null));
      resume(majority);
      yield 4_000;
      return resume(minority);
    }
    default:
      return unreachable(disaster);
  }
}

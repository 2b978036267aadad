/** Draws the scenarios in which an operator recovers from disasters, and makes one slip in each recovery. */
import { Random } from '@conclave/base';
import { type AccidentScenario, type Recovery, drawAccidents } from '../accident-scenario.js';

const HISTORIES = ['unchanged', 'grown', 'grown', 'shrunk'] as const;
const SLIPS = ['none', 'skip', 'skip', 'repeat', 'interrupt', 'interrupt', 'partial'] as const;

export function drawRecoveries(seed: number): AccidentScenario {
  const random = new Random(seed ^ 0x5eed_0052);
  const scenario = drawAccidents(seed, { override: { members: random.pick([3, 3, 3, 3, 5]) } });
  const disasters: Recovery['disaster'][] = ['member-loss', 'quorum-loss', 'quorum-loss', 'fork'];
  if (scenario.backup !== 'none') disasters.push('total-loss', 'total-loss');
  const draw = (disaster: Recovery['disaster']): Recovery => ({
    disaster,
    slip: random.pick(SLIPS),
    salt: random.uint32(),
  });
  const hasAccidents = random.chance(0.3);
  const first = draw(hasAccidents ? 'none' : random.pick(disasters));
  // A procedure must also work on what an earlier recovery has left behind.
  const recoveries = random.chance(0.5) ? [first, draw(random.pick(disasters))] : [first];
  return {
    ...scenario,
    faults: hasAccidents ? scenario.faults : [],
    hasWatchers: true,
    recoveries: recoveries
      .map((one) => ({
        ...one,
        isUndone: ['quorum-loss', 'total-loss'].includes(one.disaster) && random.chance(0.4),
      }))
      .concat(random.chance(0.2) ? { ...draw('outage'), isUndone: false } : []),
    // With other backup flags, an empty member that lists only itself starts a cluster, as in etcd.
    history:
      scenario.backup === 'backup-url' && !hasAccidents ? random.pick(HISTORIES) : 'unchanged',
  };
}

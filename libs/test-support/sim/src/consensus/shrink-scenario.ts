/**
 * Shrinks a failing level 1 scenario by reducing its faults, knobs, clients, members and duration.
 */
import type { Outcome } from '../outcome.js';
import { type ShrinkReport, Shrinker } from '../shrink.js';
import type { Knobs, Scenario } from './raft-scenario.js';
import { runScenario } from './run-scenario.js';

/** Simpler values for each knob, tried in this order. */
const SIMPLER: readonly (readonly [keyof Knobs, readonly Knobs[keyof Knobs][]])[] = [
  ['clients', [1, 2, 4]],
  ['voters', [1, 2, 3, 5]],
  ['spares', [0, 1, 2]],
  ['healShape', ['all']],
  ['replay', [0]],
  ['duplicate', [0]],
  ['drop', [0, 0.05]],
  ['reorder', [false]],
  ['staleFrames', [false]],
  ['driftPpm', [0]],
  ['paddingMax', [0]],
  ['keys', [1]],
  ['realLog', [false]],
  ['foundersInLog', [false]],
  ['applyDelayUs', [0]],
  ['diskGroupMax', [1]],
  ['diskMeanUs', [50]],
  ['delayMeanUs', [100, 1_000]],
  ['delayMinUs', [0]],
  ['preVote', [true]],
  ['checkQuorum', [true]],
  ['stepDownOnRemoval', [true]],
  ['messageBytesMax', [100_000]],
  ['inflightMessagesMax', [256]],
  ['inflightBytesMax', [100_000]],
  ['uncommittedBytesMax', [1_000_000]],
  ['committedBytesMax', [100_000]],
  ['cacheBytesMax', [1_000_000]],
  ['diskStallTicks', [0]],
  ['heartbeatTicks', [1]],
  ['readShare', [0]],
  ['thinkMs', [200, 50]],
  ['flushEvery', [500]],
  ['keepEntries', [500]],
  ['turnUs', [0]],
  ['proposalEntries', [1]],
  ['returning', [false]],
];

export function shrinkScenario(
  first: Scenario,
  runsMax = 2_000,
  run: (scenario: Scenario) => Outcome = runScenario,
): ShrinkReport<Scenario> {
  const shrinker = new Shrinker(first, runsMax, run);
  return shrinker.repeat(() => {
    // Nothing after the failure matters.
    const atMs = Math.ceil(shrinker.outcome.virtualUs / 1_000);
    shrinker.attempt({ faults: shrinker.scenario.faults.filter((fault) => fault.at <= atMs) });
    shrinker.dropFaults();
    simplifyKnobs(shrinker);
  });
}

function simplifyKnobs(shrinker: Shrinker<Scenario>): void {
  for (const [name, values] of SIMPLER) {
    for (const value of values) {
      const { knobs } = shrinker.scenario;
      const present = knobs[name];
      if (present === value) break;
      if (typeof present === 'number' && name !== 'thinkMs' && !isSimpler(name, value, present)) {
        continue;
      }
      if (shrinker.attempt({ knobs: { ...knobs, [name]: value } })) break;
    }
  }
  const { knobs, faults } = shrinker.scenario;
  for (const part of [0.1, 0.3, 0.6, 0.9]) {
    const durationMs = Math.floor(knobs.durationMs * part);
    const earlier = faults.filter((fault) => fault.at < durationMs);
    if (shrinker.attempt({ knobs: { ...knobs, durationMs }, faults: earlier })) return;
  }
}

/** Smaller counts and probabilities are simpler, and so are larger limits. */
function isSimpler(name: keyof Knobs, value: Knobs[keyof Knobs], present: number): boolean {
  const isBound = name.endsWith('Max') && name !== 'paddingMax' && name !== 'diskGroupMax';
  const grows = isBound || name === 'flushEvery' || name === 'keepEntries';
  return grows ? Number(value) > present : Number(value) < present;
}

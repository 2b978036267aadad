/** Runs one level 1 scenario and returns its outcome. */
import { AssertionError } from '@conclave/base';
import { MS } from '../clock.js';
import { Coverage } from '../coverage.js';
import { ExitCode, Verdict } from '../failure.js';
import type { Outcome, RunOptions } from '../outcome.js';
import { FaultPlan } from './fault-plan.js';
import { Healing } from './recovery-phase.js';
import type { Scenario } from './raft-scenario.js';
import { World } from './simulation.js';

/** A safeguard against a simulator bug. Recovery succeeds or fails long before this limit. */
const EVENTS_MAX = 20_000_000;

export function runScenario(scenario: Scenario, options: RunOptions = {}): Outcome {
  let world: World | null = null;
  try {
    world = new World(scenario);
    world.trace = options.trace ?? null;
    play(world, options.until ?? EVENTS_MAX);
    return outcome(world, ExitCode.OK, '', '');
  } catch (error) {
    if (error instanceof Verdict) return outcome(world, error.exitCode, error.rule, error.message);
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const rule = error instanceof AssertionError ? 'assert' : 'crash';
    return outcome(world, ExitCode.CRASH, rule, message);
  }
}

function play(world: World, until: number): void {
  const plan = new FaultPlan(world);
  let healing: Healing | null = null;
  world.at(world.scenario.knobs.durationMs * MS, () => {
    healing = new Healing(world, plan);
  });
  const isDone = (): boolean => healing !== null && (healing as Healing).done;
  while (world.events < until && !isDone() && world.step());
}

function outcome(world: World | null, exitCode: ExitCode, rule: string, message: string): Outcome {
  return {
    exitCode,
    rule,
    message,
    events: world?.events ?? 0,
    virtualUs: world?.now ?? 0,
    hash: world?.hash.toString() ?? '',
    coverage: world?.coverage ?? new Coverage(),
    commits: world?.oracle.applied ?? 0,
    reads: world?.historyJudge.reads ?? 0,
    elections: world?.raftJudge.electedCount ?? 0,
  };
}

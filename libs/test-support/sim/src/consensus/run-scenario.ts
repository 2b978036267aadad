/** Runs one level 1 scenario and returns its outcome. */
import { AssertionError } from '@conclave/base';
import { MS } from '../clock.js';
import { Coverage } from '../coverage.js';
import { ExitCode, Violation } from '../failure.js';
import type { Outcome, RunOptions } from '../outcome.js';
import { FaultPlan } from './fault-plan.js';
import { RecoveryPhase } from './recovery-phase.js';
import type { Scenario } from './raft-scenario.js';
import { RaftSimulation } from './simulation.js';

/** A safeguard against a simulator bug. Recovery succeeds or fails long before this limit. */
const EVENTS_MAX = 20_000_000;

export function runScenario(scenario: Scenario, options: RunOptions = {}): Outcome {
  let simulation: RaftSimulation | null = null;
  try {
    simulation = new RaftSimulation(scenario);
    simulation.trace = options.trace ?? null;
    play(simulation, options.until ?? EVENTS_MAX);
    return outcome(simulation, ExitCode.OK, '', '');
  } catch (error) {
    if (error instanceof Violation)
      return outcome(simulation, error.exitCode, error.rule, error.message);
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const rule = error instanceof AssertionError ? 'assert' : 'crash';
    return outcome(simulation, ExitCode.CRASH, rule, message);
  }
}

function play(simulation: RaftSimulation, until: number): void {
  const plan = new FaultPlan(simulation);
  let recovery: RecoveryPhase | null = null;
  simulation.at(simulation.scenario.knobs.durationMs * MS, () => {
    recovery = new RecoveryPhase(simulation, plan);
  });
  const isDone = (): boolean => recovery !== null && (recovery as RecoveryPhase).done;
  while (simulation.events < until && !isDone() && simulation.step());
}

function outcome(
  simulation: RaftSimulation | null,
  exitCode: ExitCode,
  rule: string,
  message: string,
): Outcome {
  return {
    exitCode,
    rule,
    message,
    events: simulation?.events ?? 0,
    virtualUs: simulation?.now ?? 0,
    hash: simulation?.hash.toString() ?? '',
    coverage: simulation?.coverage ?? new Coverage(),
    commits: simulation?.oracle.applied ?? 0,
    reads: simulation?.historyChecker.reads ?? 0,
    elections: simulation?.raftChecker.electedCount ?? 0,
  };
}

/**
 * Level 2 simulates complete members, gateways and clients. It has the same interface as level 1.
 */
import { drawJoinScenario } from './auto-join/join-scenario.js';
import { type DrawOptions, type Scenario, drawScenario as drawOrdinary } from './scenario.js';

export { runScenario } from './run-cluster.js';
export type { DrawOptions, Fault, Scenario } from './scenario.js';
export { shrinkScenario } from './shrink-cluster.js';
export { SOMETIMES, SOMETIMES_WITH_AUTO_JOIN } from './coverage-goals.js';

/** Auto-join scenarios are a separate family, so each seed has one scenario of either kind. */
export function drawScenario(
  seed: number,
  options: DrawOptions & { readonly autoJoin?: boolean } = {},
): Scenario {
  return (options.autoJoin === true ? drawJoinScenario : drawOrdinary)(seed, options);
}

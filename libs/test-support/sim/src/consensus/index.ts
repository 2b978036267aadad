/**
 * Level 1 simulates Raft and its log with a model state machine. It has the same interface as level
 * 2.
 */
export { type DrawOptions, drawScenario } from './draw-scenario.js';
export { type Fault, type HealShape, type Knobs, type Scenario } from './raft-scenario.js';
export { SOMETIMES } from './coverage-goals.js';
export { runScenario } from './run-scenario.js';
export { shrinkScenario } from './shrink-scenario.js';

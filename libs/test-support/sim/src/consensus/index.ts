/** Level 1: Raft and its log around a model state machine. The same surface as level 2, for the runner. */
export { type DrawOptions, drawScenario } from './draw-scenario.js';
export { type Fault, type HealShape, type Knobs, type Scenario } from './raft-scenario.js';
export { SOMETIMES } from './raft-sometimes.js';
export { runScenario } from './run-world.js';
export { shrinkScenario } from './shrink-world.js';

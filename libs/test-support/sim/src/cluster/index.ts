/** Level 2: all rooms, gateways and clients. The same surface as level 1, for the runner. */
export { runScenario } from './run-cluster.js';
export { type DrawOptions, type Fault, type Scenario, drawScenario } from './scenario.js';
export { shrinkScenario } from './shrink-cluster.js';
export { SOMETIMES } from './sometimes.js';

/**
 * Level 2 simulates complete members, gateways and clients. It has the same interface as level 1.
 */
export { runScenario } from './run-cluster.js';
export { type DrawOptions, type Fault, type Scenario, drawScenario } from './scenario.js';
export { shrinkScenario } from './shrink-cluster.js';
export { SOMETIMES } from './coverage-goals.js';

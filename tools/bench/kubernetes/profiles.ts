/** The cluster sizes that the report shows, with the default settings of each. */
import type { PhaseName } from './phases.js';
import type { ClusterSize } from './resources.js';

export interface Profile extends ClusterSize {
  readonly rounds: number;
  readonly seconds: number;
  readonly listPasses: number;
  /** Pod counts at which the fill pauses to measure the cost of that size. */
  readonly steps: readonly number[];
  /** `stall` is not a phase of its own: it monitors the event loop during all others. */
  readonly phases: readonly (PhaseName | 'stall')[];
}

export const PROFILES: Readonly<Record<string, Profile>> = {
  '5k-nodes': {
    ...{ pods: 150_000, nodes: 5_000, podBytes: 4_096, rounds: 3, seconds: 15, listPasses: 2 },
    steps: [],
    phases: ['list', 'page', 'hash', 'backup', 'steady', 'backup-load', 'update'],
  },
  '100k-nodes': {
    ...{ pods: 1_000_000, nodes: 100_000, podBytes: 4_096, rounds: 1, seconds: 30, listPasses: 1 },
    steps: [250_000, 500_000, 750_000],
    phases: ['list', 'mix', 'restart', 'join', 'join-load', 'stall'],
  },
  '10m-keys': {
    ...{ pods: 10_000_000, nodes: 5_000, podBytes: 3_000, rounds: 1, seconds: 30, listPasses: 1 },
    steps: [2_500_000, 5_000_000, 7_500_000],
    phases: ['steady', 'restart', 'stall'],
  },
};

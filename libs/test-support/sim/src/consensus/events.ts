/** The events in the queue of a level 1 simulation. The values of `EventKind` are part of the trace hash. */
import type { RaftMessage } from '@conclave/wire';
import type { Operation } from './model-client.js';

export const EventKind = { MESSAGE: 1, TICK: 2, TASK: 3, SUBMIT: 4, CLIENT: 5, GLOBAL: 6 } as const;
export type EventKind = (typeof EventKind)[keyof typeof EventKind];

export interface SimulationEvent {
  readonly kind: EventKind;
  /** The member's slot, the client ID for CLIENT, or 0. */
  readonly slot: number;
  /**
   * The process generation for TICK and TASK, the link epoch for MESSAGE, and the client's timer
   * generation for CLIENT and SUBMIT.
   */
  readonly generation: number;
  /** The kind of work for TASK, the hash at send time for MESSAGE, and the client ID for SUBMIT. */
  readonly mark: number;
  readonly message: RaftMessage | null;
  readonly operation: Operation | null;
  readonly task: (() => void) | null;
}

/** The services that the simulation provides to a member. */
import type { RaftEvent } from '@conclave/raft';
import type { RaftMessage } from '@conclave/wire';
import type { BoundsChecker } from '../checkers/bounds-checker.js';
import type { HistoryChecker } from '../checkers/history-checker.js';
import type { RaftChecker } from '../checkers/raft-checker.js';
import type { MachineImage } from '../machine.js';
import type { Operation } from '../model-client.js';

/** Kinds of deferred work. They are part of the trace hash. */
export const Work = { DISK: 1, APPLY: 2, SNAPSHOT: 3, INSTALL: 4, ITERATION: 5 } as const;
export type Work = (typeof Work)[keyof typeof Work];

export interface MemberPorts {
  readonly raftChecker: RaftChecker;
  readonly historyChecker: HistoryChecker;
  readonly boundsChecker: BoundsChecker;
  /** Increments a coverage counter. */
  count(name: string): void;
  /** Whether the recovery phase has started. */
  isRecovering(): boolean;
  send(message: RaftMessage): void;
  event(slot: number, event: RaftEvent): void;
  /** Runs `task` in the member after a delay, unless it crashes first. */
  later(slot: number, work: Work, delayUs: number, task: () => void): void;
  /** Returns the delay before a batch is applied; 0 applies it immediately. */
  applyDelayUs(): number;
  diskLatencyUs(slot: number): number;
  /** Returns the size limit for a log read, which may be less than requested. */
  readBytesMax(bytesMax: number): number;
  /** Sends a snapshot to another member. `done` reports whether it arrived. */
  transfer(from: number, to: number, image: MachineImage, done: (ok: boolean) => void): void;
  /** Ends an attempt. `ok` is false if it was rejected or its outcome is unknown. */
  finished(operation: Operation, ok: boolean): void;
  /** Crashes the member after a disk failure. */
  fatal(slot: number): void;
}

/** The services that the simulation provides to a member. */
import type { RaftEvent } from '@conclave/raft';
import type { RaftMessage } from '@conclave/wire';
import type { BoundsJudge } from '../checkers/bounds-checker.js';
import type { HistoryJudge } from '../checkers/history-checker.js';
import type { RaftJudge } from '../checkers/raft-checker.js';
import type { Image } from '../machine.js';
import type { Operation } from '../model-client.js';

/** Kinds of deferred work. They are part of the trace hash. */
export const Work = { DISK: 1, APPLY: 2, SNAPSHOT: 3, INSTALL: 4, TURN: 5 } as const;
export type Work = (typeof Work)[keyof typeof Work];

export interface MemberPorts {
  readonly raftJudge: RaftJudge;
  readonly historyJudge: HistoryJudge;
  readonly boundsJudge: BoundsJudge;
  /** Increments a coverage counter. */
  see(name: string): void;
  /** Whether the recovery phase has started. */
  isCalm(): boolean;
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
  transfer(from: number, to: number, image: Image, done: (ok: boolean) => void): void;
  /** Ends an attempt. `ok` is false if it was rejected or its outcome is unknown. */
  finished(operation: Operation, ok: boolean): void;
  /** Crashes the member after a disk failure. */
  fatal(slot: number): void;
}

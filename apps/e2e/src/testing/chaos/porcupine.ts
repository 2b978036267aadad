/** Checks a history with Porcupine, which knows nothing about revisions or about Conclave. */
import { spawnSync } from 'node:child_process';
import { checkerProgram } from '../checkers.js';

/** An operation on a register. Each write has a value of its own, and a missing key is empty. */
export interface Operation {
  readonly key: string;
  readonly type: 'get' | 'put' | 'swap';
  /** The protocol and the endpoint. */
  readonly path: string;
  /** The value that was read or written. */
  readonly value: string;
  /** The value that a swap replaces. */
  readonly expected?: string;
  readonly outcome: 'ok' | 'rejected' | 'unknown';
  readonly startUs: number;
  readonly endUs: number;
}

/** Throws unless the history is linearizable. */
export function checkLinearizable(history: readonly Operation[]): void {
  const options = { input: JSON.stringify(history), encoding: 'utf8' } as const;
  const { status, stdout, error } = spawnSync(checkerProgram('porcupine'), options);
  if (status !== 0) throw new Error(`Porcupine: ${error?.message ?? stdout}`);
}

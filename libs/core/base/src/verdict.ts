/**
 * The result of verifying stored data. Damage is a property of the stored bytes, and is recognized by an
 * error code. A lock, a full disk, a missing volume or a newer format shows nothing about the data.
 */
import { ConclaveError } from './conclave-error.js';

/** `files` stands for the small files, such as the identity. */
export type DataPart = 'log' | 'state' | 'files';

export interface Damage {
  readonly type: 'damaged';
  readonly part: DataPart;
  readonly message: string;
}

export type Verdict =
  | { readonly type: 'intact' }
  | Damage
  /** The check could not be completed. */
  | { readonly type: 'unknown'; readonly message: string };

export const INTACT: Verdict = { type: 'intact' };

/**
 * Why a member that stops must not use its data again. After `damaged`, requests are stuck on a failed
 * read or write, so the process must exit. After the others, the member can be closed.
 */
export type FatalCause = 'damaged' | 'corrupt' | 'rolled-back';

interface CodedFailure {
  readonly code?: unknown;
  readonly message: string;
}

const DAMAGE_CODES: readonly unknown[] = ['corrupt', 'ECORRUPT', 'missing', 'shorter-than-mark'];

export function isDamage({ code }: CodedFailure): boolean {
  return DAMAGE_CODES.includes(code);
}

/** Classifies the outcome of reading `part`. */
export function verdictOf(part: DataPart, failure: CodedFailure | null): Verdict {
  if (failure === null) return INTACT;
  const { message } = failure;
  return isDamage(failure) ? { type: 'damaged', part, message } : { type: 'unknown', message };
}

/** Returns the cause to report with a failure that stops the member. */
export function fatalCauseOf(failure: CodedFailure): 'damaged' | undefined {
  return isDamage(failure) ? 'damaged' : undefined;
}

/** A state that cannot be loaded reports only a text. Its engine returns the failure when it is closed. */
export function withCodeOf(failure: CodedFailure | null, error: Error): Error {
  return failure !== null && isDamage(failure)
    ? new ConclaveError('corrupt', error.message)
    : error;
}

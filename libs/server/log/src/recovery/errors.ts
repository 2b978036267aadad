import { ConclaveError } from '@conclave/base';
import type { LogFault } from '../types.js';

/**
 * Why a log cannot be opened. It is thrown only within this package; `openLog` returns it as a
 * value.
 */
export class LogRefused extends Error {
  readonly code: LogFault;

  constructor(code: LogFault, message: string) {
    super(message);
    this.code = code;
  }
}

export function corrupt(message: string): LogRefused {
  return new LogRefused('corrupt', message);
}

/** Converts a recovery or disk error to a value. Any other error is a bug, and is rethrown. */
export function refusal(error: unknown): { readonly code: LogFault; readonly message: string } {
  if (error instanceof LogRefused) return { code: error.code, message: error.message };
  if (error instanceof ConclaveError) {
    return { code: 'disk', message: `${error.code}: ${error.message}` };
  }
  throw error;
}

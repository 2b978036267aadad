import { ConclaveError } from '@conclave/base';
import type { LogErrorCode } from '../types.js';

/**
 * Why a log cannot be opened. It is thrown only within this package; `openLog` returns it as a
 * value.
 */
export class LogRecoveryError extends Error {
  readonly code: LogErrorCode;

  constructor(code: LogErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function corrupt(message: string): LogRecoveryError {
  return new LogRecoveryError('corrupt', message);
}

/** Converts a recovery or disk error to a value. Any other error is a bug, and is rethrown. */
export function toLogError(error: unknown): {
  readonly code: LogErrorCode;
  readonly message: string;
} {
  if (error instanceof LogRecoveryError) return { code: error.code, message: error.message };
  if (error instanceof ConclaveError) {
    return { code: 'disk', message: `${error.code}: ${error.message}` };
  }
  throw error;
}

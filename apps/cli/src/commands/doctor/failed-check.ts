/** The finding for a check that could not run, which must not count as passed. */
import { escapeText } from '@conclave/base';
import type { Finding } from '@conclave/diagnostics';

export function failedCheck(subject: string, reason: string, cure: string): Finding {
  return {
    level: 'warning',
    code: 'check-failed',
    what: escapeText(`cannot check ${subject}: ${reason}`),
    why: 'this report is incomplete, and may omit a problem',
    cure,
  };
}

/** Describes the objects that keep a point from being restored. */
import type { ArchivePoint } from '@conclave/archive';
import { ObjectError, type ObjectErrorCode } from '@conclave/backup/store';

export interface ArchiveProblem {
  readonly object: string;
  readonly code: ObjectErrorCode;
  readonly message: string;
}

export function problemOf({ object, code, message }: ObjectError): ArchiveProblem {
  return { object, code, message };
}

/** False if the object is intact, but needs another key or a newer release. */
export function isDamage({ code }: ArchiveProblem): boolean {
  return code === 'missing' || code === 'truncated' || code === 'damaged';
}

/** Returns an `ObjectError`, and throws any other error. */
export function objectErrorOf(error: unknown): ObjectError {
  if (error instanceof ObjectError) return error;
  throw error;
}

export class RestoreError extends Error {
  readonly problem: ArchiveProblem;
  /** The last point before the target that does not need the object. */
  readonly lastPoint: ArchivePoint | null;

  constructor(problem: ArchiveProblem, lastPoint: ArchivePoint | null, timeline: number) {
    const advice =
      lastPoint === null
        ? `No earlier point of timeline ${timeline} can be restored`
        : `The last point before it that can be restored is ${pointText(lastPoint)}; ` +
          `use --timeline ${timeline} --to-revision ${lastPoint.revision}`;
    super(`${problem.message}. ${advice}`);
    this.problem = problem;
    this.lastPoint = lastPoint;
  }
}

export function pointText({ revision, timeMs }: Pick<ArchivePoint, 'revision' | 'timeMs'>): string {
  return `revision ${revision} (${new Date(timeMs).toISOString()})`;
}

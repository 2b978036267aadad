/** The quotas by key prefix. */

export type Priority = 'low' | 'normal' | 'high';

export interface QuotaView {
  /** False if every key has normal priority, so that callers need not decode requests. */
  readonly hasPriorities: boolean;
  /**
   * Returns the priority of the longest prefix that has one and contains the whole key or range.
   * `rangeEnd` has the same meaning as in a request.
   */
  priorityOf(key: Uint8Array, rangeEnd?: Uint8Array): Priority;
}

export class Quotas implements QuotaView {
  readonly hasPriorities = false;

  priorityOf(): Priority {
    return 'normal';
  }
}

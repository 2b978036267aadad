/** Pages through the keys that differ between two revisions. */
import type { Client } from '@conclave/sdk';
import { InsightService, type KeyChange } from '@conclave/wire';
import type { ChangeTone } from '../authors/authors.js';

const PAGE = 1_000;
/** Each request scans about 20,000 keys, so this bounds the time that a comparison takes. */
const REQUESTS_MAX = 500;

export interface RevisionComparison {
  readonly prefix: Uint8Array;
  readonly fromRevision: number;
  /** 0 for the latest revision. */
  readonly toRevision: number;
}

export interface ChangedKeys {
  readonly changes: readonly KeyChange[];
  readonly toRevision: number;
  readonly hasMore: boolean;
  readonly hidesSome: boolean;
}

/** Returns up to `limit` changes. */
export async function fetchChangedKeys(
  client: Pick<Client, 'request'>,
  { prefix, fromRevision, toRevision }: RevisionComparison,
  limit: number,
  signal: AbortSignal,
): Promise<ChangedKeys> {
  const changes: KeyChange[] = [];
  let from = new Uint8Array(0);
  let to = toRevision;
  for (let requests = 0; ; requests++) {
    const rows = Math.min(PAGE, limit - changes.length);
    const page = await client.request(
      InsightService.changes,
      { prefix, fromRevision, toRevision: to, from, limit: rows },
      { signal },
    );
    changes.push(...page.changes);
    // Pin later pages to the revision of the first.
    to = page.toRevision;
    from = new Uint8Array(page.next);
    const hasMore = from.length > 0;
    if (!hasMore || changes.length >= limit || requests === REQUESTS_MAX) {
      return { changes, toRevision: to, hasMore, hidesSome: page.hidesSome };
    }
  }
}

export function describeKeyChange({
  fromRevision,
  toRevision,
  recreated,
}: KeyChange): readonly [word: string, tone: ChangeTone] {
  if (fromRevision === 0) return ['created', 'good'];
  if (toRevision === 0) return ['deleted', 'bad'];
  return [recreated ? 'recreated' : 'changed', 'quiet'];
}

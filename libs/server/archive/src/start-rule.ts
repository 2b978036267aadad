/**
 * What the archives in a member's configuration allow a new cluster to start from (ADR 21).
 *
 * An archive at `--backup-url` shows that the cluster has existed. An empty cluster, or one that is
 * restored from elsewhere, would lack its data.
 */

/** A location that was read successfully. An unreachable one permits no decision. */
export interface ArchiveLocation {
  readonly url: string;
  /** Whether a cluster has uploaded to it. */
  readonly isUsed: boolean;
}

export type StartSource =
  | { readonly type: 'empty' | 'restore' }
  | { readonly type: 'wait'; readonly reason: string };

/** An argument is null if its flag is not set. If both flags name one location, pass one object. */
export function chooseStartSource(
  backup: ArchiveLocation | null,
  restore: ArchiveLocation | null,
): StartSource {
  if (backup?.isUsed === true && backup !== restore) {
    const reason =
      `--backup-url ${backup.url} holds the backup of an existing cluster. If this member's volume ` +
      'is missing, mount it and restart the member. If the data of all members is lost, set ' +
      '--restore-from to the same URL. To create a different cluster, set --backup-url to an unused location';
    return { type: 'wait', reason };
  }
  if (restore?.isUsed === true) return { type: 'restore' };
  // With one URL in both flags, one configuration serves both the first start and a recovery.
  if (restore === null || restore === backup) return { type: 'empty' };
  const reason = `there is no backup at ${restore.url}; correct --restore-from, or omit it to start an empty cluster`;
  return { type: 'wait', reason };
}

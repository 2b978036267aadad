/** What a member without data finds at `--backup-url` and `--restore-from`. */
export interface BackupFacts {
  /** Whether a cluster has uploaded to `--backup-url`. */
  readonly isBackupUsed: boolean;
  /** Whether `--backup-url` has a mark of `conclavectl backup init` that is neither used nor expired. */
  readonly isMarkedNew?: boolean;
  /** The point that the restore flags select, null if there is none, or why a backup is unusable. */
  readonly point: string | { readonly problem: string } | null;
}

export function isProblem(point: BackupFacts['point']): point is { readonly problem: string } {
  return typeof point === 'object' && point !== null;
}

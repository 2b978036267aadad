/** Decides whether a new cluster starts empty or from a backup. */
import { shellWord } from '@conclave/base';
import type { BootstrapDecision } from '../formats/join-messages.js';
import type { BackupFacts } from './backup-facts.js';
import type { StartFacts } from './facts.js';
import type { NewMember, Plan } from './plan.js';

/**
 * Returns the point from which a new cluster starts, null if it starts empty, or why it must not start
 * (ADR 21). An archive at `--backup-url` shows that the cluster has existed. A missing one does
 * not show the opposite, because an unmounted volume or a wrong prefix looks the same.
 */
export function chooseSource(
  { flags: { backupUrl, restore }, data }: StartFacts,
  { isBackupUsed, isMarkedNew, point }: BackupFacts,
): BackupFacts['point'] {
  if (isBackupUsed && restore?.isBackupUrl !== true) {
    const problem =
      `--backup-url ${backupUrl} holds the backup of an existing cluster. If this member's volume ` +
      'is missing, mount it and restart the member. If the cluster now runs on other hosts, list those ' +
      'in --initial-cluster. If it runs nowhere and the data of all members is lost, run `conclavectl recover restore`. To create a different cluster, set --backup-url to an unused location';
    return { problem };
  }
  if (point === null && data.type === 'empty' && data.previous !== undefined) {
    const problem =
      `this member has had data, which is now in ${data.previous}. Run \`conclavectl recover rejoin\` or ` +
      '`conclavectl recover restore`. To create an empty cluster, move that directory out of the data directory';
    return { problem };
  }
  if (restore === null || point !== null) return point;
  const missing = `there is no backup at ${restore.url}`;
  if (!restore.isBackupUrl || restore.hasTarget)
    return { problem: `${missing}; correct --restore-from, or omit it to start an empty cluster` };
  // With one URL in both flags, one configuration serves both the first start and a recovery.
  if (isMarkedNew && !isBackupUsed) return null;
  const problem =
    `${missing}. If the cluster has existed, mount the volume of the backup or correct the URL. Only ` +
    `for the first start of a new cluster, run \`conclavectl backup init --from ${shellWord(restore.url)}\``;
  return { problem };
}

export function newCluster(
  member: NewMember,
  restorePoint: string | null,
  decision: BootstrapDecision | null,
): Plan {
  const reason = 'no member has data, and no cluster was found';
  const plan = { ...member, restorePoint, decision, reason };
  if (restorePoint === null) return { ...plan, type: 'bootstrap' };
  return { ...plan, type: 'restore', reason: `${reason}; restoring ${restorePoint}` };
}

/** Shows the commands that restore a backup. */
import type { VNode } from 'preact';
import { restoreCommandLines } from '@conclave/diagnostics';
import type { Member } from '@conclave/wire';
import { Command } from '../components/command.js';

export function HowToRestore({
  file,
  members,
}: {
  readonly file: string;
  readonly members: readonly Member[];
}): VNode {
  const voters = members.filter(({ isLearner, name }) => !isLearner && name !== '');
  const token = `restored-${new Date().toISOString().slice(0, 10)}`;
  return (
    <details class="restoring">
      <summary>How to restore a backup</summary>
      <div class="stack">
        <p>
          Restoring creates a new cluster with the keys, users and leases in the backup. Stop all
          members, copy the backup file to their hosts, and run the matching command on each host:
        </p>
        {voters.map((member) => (
          <Command key={member.ID}>
            {restoreCommandLines({ file, token, members: voters }, member).join('\n')}
          </Command>
        ))}
        <p>
          Then start each member with its previous flags and the new data directory. The original
          data directories are not modified.
        </p>
      </div>
    </details>
  );
}

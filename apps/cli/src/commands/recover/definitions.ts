/** The rows of `recover` in the command table. */
import { loaderFor, localCommands } from '../../shared/command.js';
import { RECOVER, RECOVER_CONTINUE, RECOVER_RESTORE } from './flags.js';

const recover = loaderFor(() => import('./recover.js'));

const COMMON = `Run it on the member's host, and then start the member as usual within an hour. The command
reads the member's configuration from the flags after --, from CONCLAVE_* or ETCD_* variables, or
from the systemd unit conclave-node. It deletes no data, and can be repeated. It exits with code 0
if it has prepared the member or has nothing to do, and with code 1 if it refuses.`;

export const RECOVER_COMMANDS = localCommands('files', {
  'recover rejoin [-- MEMBER-FLAG...]': {
    summary: 'Prepares a member to rejoin its cluster without its data',
    flags: RECOVER,
    about: `The next start moves the data aside, and copies the data of the other members. They must
have a quorum.

${COMMON}`,
    examples: ['recover rejoin', 'recover rejoin -- --config-file member.yaml'],
    load: recover('recoverRejoin'),
  },
  'recover continue [-- MEMBER-FLAG...]': {
    summary: 'Prepares a surviving member to continue alone after a loss of quorum',
    flags: RECOVER_CONTINUE,
    about: `The next start copies the data aside, and removes all other members. Writes that this member
did not receive are lost. Afterwards, run recover rejoin on the other members.

${COMMON}`,
    examples: ['recover continue --dry-run'],
    load: recover('recoverContinue'),
  },
  'recover restore [FILE|URL|-] [-- MEMBER-FLAG...]': {
    summary: 'Prepares a member to start from a backup',
    flags: RECOVER_RESTORE,
    about: `Verifies a backup file, or a point of a continuous backup, and copies it to the data
directory. The default is the latest point of the member's own continuous backup. The next start
moves the data aside and restores the copy. Run the same command on every member before you start
any.

${COMMON}`,
    examples: [
      'recover restore',
      'recover restore --to-time 2026-03-01T09:30:00Z --accept lost-writes',
      'recover restore today.backup',
    ],
    words: ['file', 'none'],
    load: recover('recoverRestore'),
  },
  'recover cancel [-- MEMBER-FLAG...]': {
    summary: 'Withdraws a recovery that the member has not carried out yet',
    about: `If the member is waiting for the recovery, restart it afterwards. If it has already moved its
data aside, the command refuses, and prints how to put that data back.`,
    load: recover('recoverCancel'),
  },
});

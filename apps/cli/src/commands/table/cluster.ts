/** The rows of the membership and maintenance subcommands. */
import {
  COMPACTION,
  type CliFlag,
  DEFRAG,
  ENDPOINTS,
  HASHKV,
  MEMBER,
} from '../../flags/flag-table.js';
import { type Command, type ArgumentKind, loaderFor } from '../command.js';

interface Rest {
  readonly load: Command['load'];
  readonly flags?: readonly CliFlag[];
  /** The kind of its single positional argument, if it has one. */
  readonly word?: ArgumentKind;
  readonly about?: string;
  readonly examples?: readonly string[];
}

const members = loaderFor(() => import('../../cluster/member-commands.js'));
const endpoints = loaderFor(() => import('../../cluster/endpoint-commands.js'));
const maintenance = loaderFor(() => import('../../cluster/maintenance-commands.js'));
const leadership = loaderFor(() => import('../../cluster/move-leader.js'));

function row(path: string, usage: string, summary: string, { word, ...rest }: Rest): Command {
  const words: readonly ArgumentKind[] = word === undefined ? ['none'] : [word, 'none'];
  return { path, usage, summary, group: 'cluster', connects: true, words, ...rest };
}

const flags = (...names: string[]): readonly CliFlag[] =>
  MEMBER.filter(({ name }) => names.includes(name));

const NAME_OR_ID = 'MEMBER is a name or a hexadecimal ID.';

const MEMBER_ROWS: readonly Command[] = [
  row('member list', '', 'Lists all members in the cluster', {
    load: members('memberListCommand'),
    flags: flags('consistency'),
    examples: ['member list -w table'],
  }),
  row('member add', 'NAME --peer-urls URLS', 'Adds a member to the cluster', {
    load: members('memberAddCommand'),
    flags: flags('peer-urls', 'learner', 'wait-timeout'),
    about: `Adds the member as a learner, prints the settings to start it with, waits for it to
catch up, and then promotes it. A learner does not count toward quorum, so a member that fails to
start cannot make the cluster unavailable.`,
    examples: ['member add n4 --peer-urls http://10.0.0.4:2380'],
  }),
  row('member replace', 'MEMBER --peer-urls URLS', 'Replaces a failed member with a new one', {
    load: members('memberReplaceCommand'),
    word: 'member',
    flags: flags('peer-urls', 'name', 'force', 'wait-timeout'),
    about: `Removes the failed member, adds a learner, waits for it to catch up, and then promotes
it. If the command is interrupted, run it again to resume.
${NAME_OR_ID}

--force is required if the old member still responds, if the cluster already has another learner, or
if MEMBER is not in the member list (for example, after an interruption just after the removal).`,
    examples: ['member replace n3 --peer-urls http://10.0.0.4:2380'],
  }),
  row('member remove', 'MEMBER', 'Removes a member from the cluster', {
    load: members('memberRemoveCommand'),
    word: 'member',
    flags: flags('ignore-missing'),
    about: `${NAME_OR_ID}

With --ignore-missing, the command is idempotent and accepts several members, which it removes in
order. Without arguments, it then reads them from CONCLAVECTL_REMOVE_MEMBERS (comma-separated), and
does nothing if that is empty.`,
    examples: ['member remove n3', 'member remove --ignore-missing n4 n5'],
  }),
  row('member update', 'MEMBER --peer-urls URLS', 'Updates the peer URLs of a member', {
    load: members('memberUpdateCommand'),
    word: 'member',
    flags: flags('peer-urls'),
    about: NAME_OR_ID,
  }),
  row('member promote', 'MEMBER', 'Promotes a learner to a voting member', {
    load: members('memberPromoteCommand'),
    word: 'member',
    about: NAME_OR_ID,
  }),
  row('move-leader', 'MEMBER', 'Transfers leadership to another member', {
    load: leadership('moveLeaderCommand'),
    word: 'member',
    about:
      'MEMBER is the name or ID of the new leader. --endpoints must include the current leader.',
  }),
];

const TARGETS = 'TARGET_VERSION has the form MAJOR.MINOR, for example 3.6.';

export const CLUSTER_COMMANDS: readonly Command[] = [
  ...MEMBER_ROWS,
  row('endpoint health', '', 'Checks the health of each endpoint', {
    load: endpoints('healthCommand'),
    about: 'An endpoint is healthy if it serves a linearizable read and no alarm is active.',
    flags: ENDPOINTS,
    examples: ['endpoint health --cluster'],
  }),
  row('endpoint status', '', 'Shows the version, database size and Raft state of each endpoint', {
    load: endpoints('statusCommand'),
    flags: ENDPOINTS,
    about: `The simple format prints these comma-separated fields: endpoint, ID, version, storage
version, database size, size in use, percentage not in use, quota, is leader, is learner, Raft term,
Raft index, Raft applied index, errors, downgrade target version, downgrade enabled.`,
    examples: ['endpoint status --cluster -w table'],
  }),
  row('endpoint hashkv', '', 'Prints the hash of the key-value history of each endpoint', {
    load: endpoints('hashKvCommand'),
    flags: HASHKV,
    about: 'Consistent members report the same hash for the same revision.',
    examples: ['endpoint hashkv --cluster --rev 1000'],
  }),
  row('alarm list', '', 'Lists all alarms', { load: maintenance('alarmListCommand') }),
  row('alarm disarm', '', 'Disarms all alarms', { load: maintenance('alarmDisarmCommand') }),
  row('compaction', 'REVISION', 'Compacts the key-value history up to a revision', {
    load: maintenance('compactionCommand'),
    about: 'Compaction keeps current values and permanently deletes the history before REVISION.',
    flags: COMPACTION,
    examples: ['compaction 1000 --physical'],
  }),
  row('defrag', '', 'Reclaims the disk space freed by compaction', {
    load: endpoints('defragCommand'),
    flags: DEFRAG,
    about: 'With --data-dir, defragments the database file of a stopped etcd member instead.',
    examples: ['defrag --cluster', 'defrag --data-dir /var/lib/etcd'],
  }),
  row('downgrade validate', 'TARGET_VERSION', 'Checks whether the cluster can be downgraded', {
    load: maintenance('downgradeValidateCommand'),
    about: TARGETS,
  }),
  row('downgrade enable', 'TARGET_VERSION', 'Starts a cluster downgrade', {
    load: maintenance('downgradeEnableCommand'),
    about: TARGETS,
  }),
  row('downgrade cancel', '', 'Cancels the cluster downgrade in progress', {
    load: maintenance('downgradeCancelCommand'),
  }),
];

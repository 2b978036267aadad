/** The rows of `migrate` in the command table. */
import { type Command, localCommands } from '../../shared/command.js';
import { MIGRATE_STORAGE } from '../etcdutl/flags.js';
import { MIGRATE_FILES, MIGRATE_LIVE, SWITCH_FLAGS } from './flags.js';

const migrate: Command['load'] = async () => (await import('./migrate-command.js')).migrateCommand;

export const MIGRATE_COMMANDS = localCommands('files', {
  'migrate --from-data-dir DIR --data-dir DIR | --from LIST --to LIST': {
    summary: 'Migrates an etcd cluster to Conclave, offline or live',
    flags: [...MIGRATE_FILES, ...MIGRATE_LIVE, ...MIGRATE_STORAGE.slice(1)],
    unusedFlags: SWITCH_FLAGS,
    about: `Offline: --from-data-dir converts the data directory of a stopped etcd member into the
data directory of one member of a new Conclave cluster. The source is not modified.

Live: --from and --to copy a running etcd or Conclave cluster into an empty Conclave cluster,
preserving revisions, and then replicate changes until you run migrate switch. If the target is
etcd, it must have been restored from a snapshot of the source. Connection flags such as --cacert
apply to both clusters; add the prefix from- or to-, as in --to-cacert, to set one for a single
cluster.

With --target-version, runs etcdutl migrate: changes the storage version of the etcd data directory
given by --data-dir.`,
    examples: [
      'migrate --from-data-dir /var/lib/etcd --data-dir /var/lib/conclave',
      'migrate --from 10.0.0.1:2379 --to 10.0.0.2:2379',
    ],
    words: [['switch', 'abort'], 'none'],
    load: migrate,
  },
  'migrate switch --from LIST --to LIST': {
    summary: 'Completes a live migration and enables writes on the target',
    flags: MIGRATE_LIVE,
    unusedFlags: ['start-over', 'temp-dir'],
    about: `Waits until writes to the source have stopped, verifies that both clusters have the same
data, and then enables client writes on the target. Between Conclave clusters, it also copies quotas
and v2 keys. It first lists what it does not copy. Accepts the same connection flags as migrate.

Later writes to the source are lost, so one of two flags is required. --stop-writes makes the source
reject all changes to keys and leases until its alarms are disarmed. --keep-source-writable is for a
rehearsal, or for a source whose clients you stop yourself.`,
    examples: ['migrate switch --from 10.0.0.1:2379 --to 10.0.0.2:2379 --stop-writes'],
    load: migrate,
  },
  'migrate abort --to LIST': {
    summary: 'Abandons a live migration and empties its target',
    flags: MIGRATE_LIVE.filter(({ name }) => name === 'to'),
    about: `Deletes the keys, leases, users and roles that the migration has copied to --to, which
then accepts writes again. It takes the connection flags of migrate, does not contact the source,
and changes nothing if no migration is in progress.`,
    examples: ['migrate abort --to 10.0.0.2:2379'],
    load: migrate,
  },
  'migrate kubeadm IMAGE': {
    summary: "Moves kubeadm's etcd pod from etcd to Conclave, or back",
    about: `Run it as root on the control plane node of the only member. It copies the data to a pod
with IMAGE, pauses the API server, compares the hashes, and restarts the etcd pod with IMAGE and the
API server. It keeps the previous data, and records IMAGE in the ConfigMap kubeadm-config.`,
    examples: ['migrate kubeadm registry.example.org/conclave/etcd:0.8.0'],
    load: async () => (await import('./kubeadm/migrate-kubeadm.js')).migrateKubeadm,
  },
});

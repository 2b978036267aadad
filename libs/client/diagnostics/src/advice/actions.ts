/**
 * The actions that an operator can take. Each states what it requires and discards, from which
 * `withholdUnsafeAdvice` decides, and has its steps for every kind of deployment.
 */
import { type Action, type Advice, type ShellCommand, advice } from './advice.js';
import { SYSTEMD_UNIT, type ServiceCommands, word } from './service-commands.js';

type Effects = Omit<Action, 'steps'>;
type StepsByType = Readonly<Record<ServiceCommands['type'], Advice>>;

const QUORUM: Effects = { requires: 'quorum' };
const HISTORY: Effects = { ...QUORUM, discards: 'history' };
const MEMBERSHIP: Effects = { ...QUORUM, discards: 'membership' };

const sh = (command: string): ShellCommand => ({ command });
const ROLLING_UPDATE = sh('sh deploy/rolling-update.sh');
const COMPOSE_UP = sh('docker compose up -d');

/** A command that needs only a connection. */
function client(args: string, effects: Effects = {}): Action {
  return { ...effects, steps: (service) => sh(`${service.client} ${args}`) };
}

function byType(effects: Effects, steps: (service: ServiceCommands) => StepsByType): Action {
  return { ...effects, steps: (service) => steps(service)[service.type] };
}

function helmSet({ namespace }: ServiceCommands, value: string): ShellCommand {
  return sh(`helm upgrade -n ${namespace} RELEASE CHART --reuse-values --set ${value}`);
}

// Inspection

export const runDoctor = (flags = ''): Action => client(`doctor ${flags}`.trim());
export const SHOW_TOP = client('top');
export const LIST_MEMBERS = client('member list');
export const LIST_LEASES = client('lease list', QUORUM);
export const SHOW_UPGRADE = client('upgrade status');
export const LIST_BACKUPS = client('backup list --from URL');
export const VERIFY_BACKUP = client('backup verify --from URL');
export const VERIFY_LATEST = client('backup verify --latest --from URL');

// Data

export const compact = (revision: number | 'REVISION'): Action =>
  client(`compaction ${revision}`, HISTORY);
export const DELETE_PREFIX = client('del --prefix PREFIX --batch-and-compact', QUORUM);
export const REVOKE_LEASE = client('lease revoke LEASE-ID', QUORUM);
export const DEFRAGMENT = client('defrag --cluster', QUORUM);
export const DISARM = client('alarm disarm', QUORUM);
export const setQuota = (args: string): Action => client(`quota set ${args}`, QUORUM);
export const EXPIRE_TIMELINE = client('backup expire --from URL --timeline N', HISTORY);
export const SWITCH_MIGRATION = client(
  'migrate switch --from SOURCE --to TARGET --stop-writes',
  QUORUM,
);
export const RESUME_MIGRATION = client('migrate --from SOURCE --to TARGET', QUORUM);
export const ABORT_MIGRATION = client('migrate abort --to TARGET', HISTORY);
export const CLAIM_FEED = client('put _conclave/feed-owner/STREAM PEER_URL', QUORUM);
export const RETIRE_FEED = client('del --prefix _conclave/feed-owner/', QUORUM);
export const HOLD_UPGRADE = client('upgrade hold', QUORUM);
export const FINALIZE_UPGRADE = client('upgrade finalize', QUORUM);

/** Only the volume of a pod is writable. */
export function saveSnapshot(args = 'FILE'): Action {
  return {
    ...QUORUM,
    steps: ({ type }) => client(`snapshot save ${type === 'helm' ? '/data/' : ''}${args}`),
  };
}

// Membership

export const MOVE_LEADER = client('move-leader MEMBER-ID', QUORUM);
export const promote = (id: string): Action => client(`member promote ${id}`, MEMBERSHIP);
export const removeMember = (id: string): Action => client(`member remove ${id}`, MEMBERSHIP);
export const updateMember = (id: string, urls: string): Action =>
  client(`member update ${id} --peer-urls ${urls}`, MEMBERSHIP);

export function addMember(url: string): Action {
  const manual = advice`with --auto-join, start it without data from an earlier membership; otherwise, run: ${client(`member add NAME --peer-urls ${url}`)}`;
  return byType(MEMBERSHIP, (service) => ({
    process: manual,
    systemd: manual,
    compose: advice`start the services of the missing members with ${COMPOSE_UP}`,
    'compose-hosts': advice`copy the directory to its host, and run there: ${COMPOSE_UP}`,
    helm: helmSet(service, 'members.replicas=N'),
    kubeadm: advice`on its node, run: ${sh('kubeadm join phase etcd-join --control-plane')}`,
  }));
}

/** Removes a running member, so that its supervisor does not bring it back. */
export const SCALE_DOWN = byType(MEMBERSHIP, (service) => ({
  process: removeMember('NAME'),
  systemd: removeMember('NAME'),
  compose: sh('sh deploy/stack.sh remove-member NAME'),
  'compose-hosts': advice`stop its host, and run: ${client('compose remove-host NAME')}`,
  helm: helmSet(service, 'members.replicas=N'),
  kubeadm: advice`on its node, run: ${sh('kubeadm reset phase remove-etcd-member')}`,
}));

/** A sentence to append. `url` is null for a learner, which a replacement would turn into a voter. */
export function replaceLostHost(id: string, name: string, url: string | null): Action {
  const ifLost = (command: Advice): Advice =>
    advice`. If its host is permanently lost, run: ${command}`;
  const manual = ifLost(
    url === null ? removeMember(id) : client(`member replace ${id} --peer-urls ${url}`),
  );
  return byType(MEMBERSHIP, ({ namespace }) => ({
    process: manual,
    systemd: manual,
    compose: '',
    // `member replace` would leave the host's NATS server in its cluster.
    'compose-hosts': ifLost(client(`compose remove-host ${word(name)}`)),
    helm:
      url === null
        ? manual
        : advice`. If its volume is permanently lost, run: ${sh(`kubectl delete -n ${namespace} --wait=false ${word(`pvc/data-${name}`)} ${word(`pod/${name}`)}`)}`,
    kubeadm: ifLost(removeMember(id)),
  }));
}

// Processes and settings

/** Starts a member that is down. */
export function startMember(name: string): Action {
  const text = 'check the end of its log, then restart it with its existing data directory';
  const using = (command: ShellCommand): Advice => advice`${text} (\`${command}\`)`;
  return byType({}, ({ namespace }) => ({
    process: text,
    systemd: using(sh(`systemctl restart ${SYSTEMD_UNIT}`)),
    compose: using(sh(`docker compose up -d ${word(name)}`)),
    'compose-hosts': advice`${using(COMPOSE_UP)}; if the service setup fails, its log has the cause`,
    helm: using(sh(`kubectl delete -n ${namespace} pod ${word(name)}`)),
    kubeadm: text,
  }));
}

/** A change that restarts running members, and that `text` describes completely. */
export function restart(text: string): Action {
  return { requires: 'restart', steps: () => text };
}

/** Restarts running members with the flags that `text` names. */
export function changeFlags(text: string): Action {
  return byType({ requires: 'restart' }, (service) => ({
    process: text,
    systemd: advice`${text} (edit /etc/default/${SYSTEMD_UNIT}, and run \`${sh(`systemctl restart ${SYSTEMD_UNIT}`)}\`)`,
    compose: advice`${text} (edit .env, and run \`${ROLLING_UPDATE}\`)`,
    'compose-hosts': advice`${text} (on one host at a time, edit .env, and run \`${sh('docker compose run --rm check && docker compose up -d --wait')}\`)`,
    helm: advice`${text} (\`${helmSet(service, 'members.flags.FLAG=VALUE')}\`)`,
    kubeadm: `${text} (edit /etc/kubernetes/manifests/etcd.yaml)`,
  }));
}

export const SYNCHRONIZE_CLOCK = sh('timedatectl set-ntp true');
export const LIMIT_STREAM = sh('nats stream edit STREAM --max-bytes=SIZE --discard=old');

// Security

export const RENEW_CERTIFICATES = byType({}, (service) => {
  const renew = advice`renew the certificate with your CA or, on the host that has ca.key, with: ${sh('conclavectl certs renew DIR')}`;
  return {
    process: advice`${renew}; then replace the files (no restart is required)`,
    systemd: advice`${renew}; then copy the files to each host, and run there: ${sh('conclavectl certs install DIR')}`,
    compose: advice`renew the certificates: ${ROLLING_UPDATE}`,
    'compose-hosts': advice`on that host, run: ${COMPOSE_UP}; if it has no pki/ca.key, first ${renew}, and copy the files to its pki`,
    helm: advice`if the chart generates the certificates, increase their revision: ${helmSet(service, 'tls.revision=N')}; otherwise, check cert-manager or update your Secret`,
    kubeadm: advice`on that node, run: ${sh('kubeadm certs renew etcd-server && kubeadm certs renew etcd-peer')}`,
  };
});

export const INSTALL_CERTIFICATE: Action = {
  steps: ({ type }) =>
    type === 'systemd' || type === 'process'
      ? advice`; with systemd, run there: ${sh('conclavectl certs install DIR member')}`
      : '',
};

export const ENABLE_AUTHENTICATION = byType(QUORUM, (service) => {
  const manual = advice`${client('user add root')} && ${client('auth enable')}`;
  return {
    process: manual,
    systemd: manual,
    compose: manual,
    'compose-hosts': client('apply access.yml'),
    helm: helmSet(service, 'auth.enabled=true'),
    kubeadm: manual,
  };
});

export const SECURE_FEED = sh('sh deploy/stack.sh secure-feed');

// Recovery

export const COMPARE_COPIES: Action = {
  steps: (service) => sh(service.recover({ name: 'MEMBER' }, 'continue --dry-run')),
};

/** Returns the commands that stop a member, prepare it with `conclavectl recover`, and start it. */
export function recoverCommands(service: ServiceCommands, name: string, args: string): string[] {
  const all = [service.stop({ name }), service.recover({ name }, args), service.start({ name })];
  return all.filter((command) => command !== null);
}

/** `file` is null for a point of the continuous backup. */
export function restoreBackup(file: string | null): Action {
  const source = file === null ? ' --to-revision REVISION' : ` ${word(file)}`;
  const steps = (service: ServiceCommands): Advice => {
    // A pod cannot stay stopped.
    const [first, risks] =
      service.type === 'helm'
        ? ['', 'live-quorum,lost-writes']
        : ['stop all members, and ', 'lost-writes'];
    return advice`${first}prepare every member before you restart any: ${sh(service.recover({ name: 'MEMBER' }, `restore${source} --accept ${risks}`))}`;
  };
  return { discards: 'writes', steps };
}

export const RESTART_CLIENTS =
  "Afterwards, restart the clients that do not list their keys again when a watch is canceled, such as etcd's gRPC resolver, koanf and viper. " +
  'They would keep lost values and miss all later changes. The members log "a revision gap canceled a watch" for each affected client.';
export const ACCESS_RETURNS =
  'Users, passwords and permissions return to their state in the backup, so access that was withdrawn since then comes back. Withdraw it again.';

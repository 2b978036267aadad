/** The commands that stop, recover and start a member in each kind of deployment. */
import { escapeText, shellWord } from '@conclave/base';

export const SYSTEMD_UNIT = 'conclave-node';
/** Where the manifest of a running member is, and where that of a stopped one is kept. */
export const KUBEADM_MANIFESTS = [
  '/etc/kubernetes/manifests/etcd.yaml',
  '/etc/kubernetes/etcd.yaml',
] as const;
const COMPOSE_UP = 'docker compose up -d';

/** Members supply these texts, and the operator pastes them into a shell. */
export const word = (text: string): string => shellWord(escapeText(text));

export interface Target {
  readonly name: string;
  /** Set if the data may not be in the configured directory. */
  readonly dataDir?: string;
}

/** A command that must run on the member's host ends in `# on NAME`. */
export interface ServiceCommands {
  readonly type: 'process' | 'systemd' | 'compose' | 'compose-hosts' | 'helm' | 'kubeadm';
  /** Returns null if there is no such command. */
  stop(member: Target): string | null;
  /** Returns without waiting for the member. If the member cannot be stopped, this restarts it. */
  start(member: Target): string;
  recover(member: Target, args: string): string;
  /** Runs `conclavectl` where it can read the member's data. */
  inspect(member: Target, args: string): string;
  /** Takes the place of the word `conclavectl` in a command that needs only a connection. */
  readonly client: string;
  /** Only with Helm. */
  readonly namespace?: string;
}

const on = ({ name }: Target, command: string): string => `${command}  # on ${escapeText(name)}`;

export const SYSTEMD: ServiceCommands = {
  type: 'systemd',
  stop: (member) => on(member, `systemctl stop ${SYSTEMD_UNIT}`),
  start: (member) => on(member, `systemctl start --no-block ${SYSTEMD_UNIT}`),
  recover: (member, args) => on(member, `conclavectl recover ${args}`),
  inspect: (member, args) => on(member, `conclavectl ${args}`),
  client: 'conclavectl',
};

const flagsOf = ({ dataDir }: Target): string =>
  dataDir ? `USUAL-FLAGS --data-dir ${word(dataDir)}` : 'USUAL-FLAGS';

export const PROCESS: ServiceCommands = {
  ...SYSTEMD,
  type: 'process',
  stop: () => null,
  start: (member) => on(member, `conclave-node ${flagsOf(member)}`),
  recover: (member, args) => on(member, `conclavectl recover ${args} -- ${flagsOf(member)}`),
};

export const KUBEADM: ServiceCommands = {
  ...SYSTEMD,
  type: 'kubeadm',
  stop: (member) =>
    on(
      member,
      `mv ${KUBEADM_MANIFESTS.join(' ')}; pidwait -f '[-]-data-dir=/var/lib/etcd' || true`,
    ),
  start: (member) => on(member, `mv ${KUBEADM_MANIFESTS.toReversed().join(' ')}`),
};

/**
 * Without `service`, one project has all members, and each service is named like its member. With it, each host has
 * a project. A host that has lost its disk needs its `setup` service to run first, and all its servers to start.
 */
export function composeCommands(service: string | undefined): ServiceCommands {
  const run = (member: Target, verb: string, rest = ''): string => {
    const command = `docker compose ${verb} ${word(service || member.name)} ${rest}`.trimEnd();
    return service ? on(member, command) : command;
  };
  const inspect = (member: Target, args: string): string =>
    run(member, service ? 'run --rm' : 'run --rm --no-deps --use-aliases', `conclavectl ${args}`);
  return {
    type: service ? 'compose-hosts' : 'compose',
    stop: (member) => run(member, 'stop'),
    start: (member) => (service ? on(member, COMPOSE_UP) : run(member, 'up -d')),
    recover: (member, args) => inspect(member, `recover ${args}`),
    inspect,
    client: 'docker compose run --rm conclavectl',
  };
}

/** `pod` is `NAMESPACE/NAME` of the pod in which this command runs. */
export function helmCommands(pod: string): ServiceCommands {
  const [namespace = '', own = ''] = pod.split('/');
  const exec = (name: string): string => `kubectl exec -n ${word(namespace)} ${word(name)} --`;
  return {
    type: 'helm',
    namespace: word(namespace),
    stop: () => null,
    start: ({ name }) => `${exec(name)} sh -c 'kill 1'`,
    recover: ({ name }, args) => `${exec(name)} conclavectl recover ${args}`,
    inspect: ({ name }, args) => `${exec(name)} conclavectl ${args}`,
    client: `${exec(own)} conclavectl`,
  };
}

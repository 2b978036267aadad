/** The commands that stop, recover and start a member in the deployment where `conclavectl` runs. */
import { existsSync } from 'node:fs';
import { escapeText, shellWord } from '@conclave/base';
import { type Finding, IF_HOST_IS_LOST, RESTART_ADVICE } from '@conclave/diagnostics';
import type { Environment } from '../../shared/command.js';

export const SYSTEMD_UNIT = 'conclave-node';
const SYSTEMD_SETTINGS = `/etc/default/${SYSTEMD_UNIT}`;
export const KUBEADM_MANIFESTS = [
  '/etc/kubernetes/manifests/etcd.yaml',
  '/etc/kubernetes/etcd.yaml',
];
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
  readonly type: 'systemd' | 'compose' | 'helm' | 'process';
  /** Returns null if there is no such command. */
  stop(member: Target): string | null;
  /** Returns without waiting for the member. If the member cannot be stopped, this restarts it. */
  start(member: Target): string;
  recover(member: Target, args: string): string;
  /** Runs `conclavectl` where it can read the member's data. */
  inspect(member: Target, args: string): string;
  /** Takes the place of the word `conclavectl` in a command that needs only a connection. */
  readonly client: string;
  readonly hasGatewayPerMember?: boolean;
  /** Corrects the general advice of a finding where this deployment has its own procedure. */
  readonly correct?: (finding: Finding) => string;
}

const on = ({ name }: Target, command: string): string => `${command}  # on ${escapeText(name)}`;

const SYSTEMD: ServiceCommands = {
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

/**
 * Without `service`, one project has all members, and each service is named like its member. With it, each host has
 * a project. A host that has lost its disk needs its `setup` service to run first, and all its servers to start.
 */
function compose(service: string | undefined): ServiceCommands {
  const run = (member: Target, verb: string, rest = ''): string => {
    const command = `docker compose ${verb} ${word(service || member.name)} ${rest}`.trimEnd();
    return service ? on(member, command) : command;
  };
  const inspect = (member: Target, args: string): string =>
    run(member, service ? 'run --rm' : 'run --rm --no-deps --use-aliases', `conclavectl ${args}`);
  const correct = ({ member = '', cure }: Finding): string => {
    const name = word(member);
    const start = service ? COMPOSE_UP : `${COMPOSE_UP} ${name}`;
    // `member replace` would leave the host's NATS server in its cluster. One host has no host to replace.
    const ifLost = ` ${IF_HOST_IS_LOST} conclavectl compose remove-host ${name}`;
    const [general = '', lost] = cure.split(` ${IF_HOST_IS_LOST}`);
    const advice = service && lost !== undefined ? general + ifLost : general;
    return advice.replace(RESTART_ADVICE, (text) => `${text} (\`${start}\`)`);
  };
  return {
    type: 'compose',
    hasGatewayPerMember: Boolean(service),
    correct,
    stop: (member) => run(member, 'stop'),
    start: (member) => (service ? on(member, COMPOSE_UP) : run(member, 'up -d')),
    recover: (member, args) => inspect(member, `recover ${args}`),
    inspect,
    client: 'docker compose run --rm conclavectl',
  };
}

/** `pod` is `NAMESPACE/NAME` of the pod in which this command runs. */
function helm(pod: string): ServiceCommands {
  const [namespace = '', own = ''] = pod.split('/');
  const exec = (name: string): string => `kubectl exec -n ${word(namespace)} ${word(name)} --`;
  return {
    type: 'helm',
    stop: () => null,
    start: ({ name }) => `${exec(name)} sh -c 'kill 1'`,
    recover: ({ name }, args) => `${exec(name)} conclavectl recover ${args}`,
    inspect: ({ name }, args) => `${exec(name)} conclavectl ${args}`,
    client: `${exec(own)} conclavectl`,
  };
}

/** The Compose files and the Helm chart set these variables. */
export function serviceCommands(environment: Environment): ServiceCommands {
  const unit = environment['CONCLAVECTL_DEPLOYMENT_UNIT'];
  const fallback = existsSync(SYSTEMD_SETTINGS) ? 'systemd' : 'process';
  const type = environment['CONCLAVECTL_DEPLOYMENT'] || fallback;
  if (type === 'compose') return compose(unit);
  if (type === 'helm') return helm(unit ?? '');
  return type === 'systemd' ? SYSTEMD : PROCESS;
}

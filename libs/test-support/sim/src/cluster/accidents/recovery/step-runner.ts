/** Carries out the steps of a recovery on the simulated machines, as their commands would. */
import { EMPTY_METADATA, Status, unreachable } from '@conclave/base';
import {
  type ArchiveCopy,
  type ListedMember,
  type RecoveryStep,
  sharesUrl,
} from '@conclave/recovery';
import {
  MemberAddRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
} from '@conclave/wire';
import { Method } from '../../workload/requests.js';
import type { TimelineNode } from '../timeline-tree.js';
import type { Server } from '../server.js';
import type { World } from '../world.js';
import { type RecoverCommand, runRecover } from './recover-command.js';

/** Yields the milliseconds to wait. */
export type Activity<T = void> = Generator<number, T>;

/** Doctor's steps, and those that only the manual or a finding has. */
export type Step =
  | RecoveryStep
  /** Empties the data directories by hand, and starts the members with `--auto-join --restore-from`. */
  | { readonly type: 'empty' }
  | { readonly type: 'start-restoring' }
  | { readonly type: 'promote' | 'remove' | 'update'; readonly member: ListedMember };

type StepOf<T> = Extract<Step, { readonly type: T }>;

const POLL_MS = 100;
/** Covers a supervisor's restart, the 5 s for which peers must be connected, and an election. */
const PATIENCE_MS = 12_000;

export class StepRunner {
  readonly #world: World;
  /** Turns on a machine that the operator or a disaster has turned off. */
  readonly #releases = new Map<Server, () => void>();
  /** The latest point of the backup when the operator last ran `doctor`. */
  archive: ArchiveCopy | null = null;
  /** The states whose loss `doctor` or `recover` has announced. */
  readonly givenUp: TimelineNode[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  isStopped(server: Server): boolean {
    return this.#releases.has(server);
  }

  stop(server: Server, power = false): void {
    const release = server.hold(power);
    if (this.isStopped(server)) release();
    else this.#releases.set(server, release);
    this.#world.checker.disturbed();
  }

  /** Starts a machine with the configuration that it has. */
  resume(server: Server): void {
    this.#releases.get(server)?.();
    this.#releases.delete(server);
    this.#world.checker.disturbed();
  }

  *until(isDone: () => boolean, forMs = PATIENCE_MS): Activity<boolean> {
    for (let leftMs = forMs; leftMs > 0 && !isDone(); leftMs -= POLL_MS) yield POLL_MS;
    return isDone();
  }

  /** Returns the machines on which the step has to be done. */
  hostsOf(step: Step): readonly Server[] {
    const { members: all } = this.#world;
    const listed = 'member' in step ? [step.member] : 'members' in step ? step.members : [];
    // The operator fills in the placeholders.
    if (listed.length === 0 || step.type === 'stop-all') return all;
    return all.filter((server) => listed.some((one) => isHostOf(server, one)));
  }

  /** Does the step on `hosts` only. Returns false if the operator sees that it has failed. */
  *run(step: Step, hosts: readonly Server[]): Activity<boolean> {
    const { checker, trace } = this.#world;
    trace.note('operator', `${step.type} [${hosts.map(({ host }) => host.name).join()}]`);
    switch (step.type) {
      case 'save-snapshot':
      case 'save-log':
        return true;
      case 'stop':
      case 'stop-all':
        for (const server of hosts) this.stop(server);
        return true;
      case 'empty':
        for (const server of hosts) this.empty(server);
        return true;
      case 'move-aside':
        return this.#recover(hosts, 'rejoin', step);
      case 'start':
        for (const server of hosts) {
          if (step.prepared?.some(({ dataDir }) => dataDir === server.host.name))
            server.request = null;
          this.#start(server, { onlyJoins: true });
        }
        return true;
      case 'force':
        for (const server of hosts) this.#fetchDirectory(server, step.member.dataDir);
        return this.#recover(hosts, 'continue', step);
      case 'start-forced':
        for (const server of hosts) this.#start(server, {});
        return yield* this.until(() => hosts.every((one) => checker.isServing(one)));
      case 'join':
        return hosts[0] === undefined || (yield* this.#join(step, hosts[0]));
      case 'promote':
        return yield* this.#promote(hosts[0] as Server);
      case 'update':
        return yield* this.#update(step.member);
      case 'remove':
        return yield* this.#remove(step.member);
      case 'restore':
        return this.#recover(hosts, 'restore', step);
      case 'start-restored':
        for (const server of hosts) this.#start(server, {});
        return true;
      case 'start-restoring':
        for (const server of this.#world.members) {
          const restore = hosts.includes(server) ? {} : { restore: null };
          this.#start(server, restore);
        }
        return true;
      default:
        return unreachable(step);
    }
  }

  /** Stops the machine, and leaves its data directory empty. */
  empty(server: Server): void {
    this.stop(server);
    server.mount(null);
    server.request = null;
  }

  /** Returns false if the command refuses on any host. */
  #recover(
    hosts: readonly Server[],
    action: RecoverCommand['action'],
    { accepted }: Pick<RecoverCommand, 'accepted'>,
  ): boolean {
    const { archive } = this;
    const { checker } = this.#world;
    for (const server of hosts) server.isAway = false;
    return hosts.every((server) => {
      const run = (risks: RecoverCommand['accepted']) =>
        runRecover(this.#world, server, { action, accepted: risks, archive }, this.givenUp);
      let result = run(accepted);
      if (result === 'other-members') {
        this.correctLists();
        result = run([...accepted, 'other-members']);
      }
      if (result === 'prepared' && action === 'continue') checker.forcing(server);
      if (result === 'prepared' && action === 'restore')
        checker.choosing(server)(`${archive?.url} ${archive?.lastIndex}`);
      return result !== 'refused';
    });
  }

  /** Copies a data directory that is on another machine. */
  #fetchDirectory(server: Server, dataDir: string): void {
    const source = this.#world.members.find(({ host }) => host.name === dataDir);
    if (source === undefined || source === server) return;
    this.stop(server);
    server.mount(source.image());
  }

  /**
   * Lists the current machines in `--initial-cluster` on all of them, or replaces a discovery token that
   * lists others. The operator does this only if a message has advised it.
   */
  correctLists(): void {
    const { deployment, members, coverage } = this.#world;
    const list = members.map(({ flags, url }) => ({ name: flags.name, peerURLs: [url] }));
    coverage.count('member lists corrected');
    for (const server of members) {
      server.listed = list;
      server.flags = { ...server.flags, initialCluster: list };
    }
    const urls = list.flatMap(({ peerURLs }) => peerURLs);
    if (deployment.published?.members.some(({ peerURLs }) => !sharesUrl(peerURLs, urls))) {
      deployment.published = null;
      deployment.registered = [];
    }
  }

  #start(server: Server, flags: Partial<Server['flags']>): void {
    if (server.isAway) return;
    this.stop(server);
    const { name, advertisePeerURLs, initialCluster } = server.flags;
    server.flags = { name, advertisePeerURLs, initialCluster, ...flags };
    server.forceNewCluster = false;
    this.resume(server);
  }

  *#join({ member, replaces }: StepOf<'join'>, server: Server): Activity<boolean> {
    const { checker, deployment } = this.#world;
    const isManual = deployment.bootstrap === 'static';
    // As with `systemctl start`, a member that is running is left alone.
    if (this.isStopped(server) || server.request !== null) this.#start(server, {});
    if (isManual) {
      // `member replace` rejects a member that is running.
      if (replaces && checker.isServing(server)) return false;
      if (replaces && !(yield* this.#remove(member))) return false;
      const addition = MemberAddRequest.encode({ peerURLs: [server.url], isLearner: true });
      if (!(yield* this.#request(Method.MEMBER_ADD, addition))) return false;
    }
    if (!(yield* this.until(() => server.member?.replica.published === true))) return false;
    if (isManual) return yield* this.#promote(server);
    return yield* this.until(() => server.member?.replica.isLearner === false);
  }

  *#remove({ id: ID }: ListedMember): Activity<boolean> {
    return yield* this.#request(Method.MEMBER_REMOVE, MemberRemoveRequest.encode({ ID }));
  }

  *#update({ id: ID, peerURLs }: ListedMember): Activity<boolean> {
    const body = MemberUpdateRequest.encode({ ID, peerURLs: [...peerURLs] });
    return yield* this.#request(Method.MEMBER_UPDATE, body);
  }

  *#promote({ id: ID }: Server): Activity<boolean> {
    return yield* this.#request(Method.MEMBER_PROMOTE, MemberPromoteRequest.encode({ ID }));
  }

  /** Sends a request to the leader, and retries as `conclavectl member` does. */
  *#request(method: string, body: Uint8Array): Activity<boolean> {
    const { members, checker, time } = this.#world;
    for (const endMs = time.nowMs + PATIENCE_MS; time.nowMs < endMs; yield 500) {
      const leader = members.find((one) => one.member?.replica.isLeader && checker.isServing(one));
      if (leader === undefined) continue;
      let result = null as { readonly code: number; readonly text: string } | null;
      const peer = { address: 'operator', certificate: null };
      const call = leader.handler.open({
        headers: { method, metadata: EMPTY_METADATA, timeoutMs: 5_000, peer },
        send: () => true,
        end: (code, text) => void (result = { code, text }),
        pauseInput() {},
        resumeInput() {},
      });
      call.message(body);
      call.halfClosed();
      yield* this.until(() => result !== null, 5_000);
      if (result?.code === Status.OK) return true;
      if (!/unhealthy|in sync|leader/.test(result?.text ?? '')) return false;
    }
    return false;
  }
}

export function isHostOf({ flags, url }: Server, { name, peerURLs }: ListedMember): boolean {
  return name === '' ? peerURLs.includes(url) : name === flags.name;
}

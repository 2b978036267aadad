/** Carries out the steps of a recovery on the simulated machines, as their commands would. */
import { EMPTY_METADATA, Status, unreachable } from '@conclave/base';
import type { ListedMember, RecoveryStep } from '@conclave/diagnostics';
import { FORCE_RECORD } from '@conclave/member';
import {
  MemberAddRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
} from '@conclave/wire';
import { Method } from '../../workload/requests.js';
import type { Server } from '../server.js';
import type { World } from '../world.js';

/** Yields the milliseconds to wait. */
export type Activity<T = void> = Generator<number, T>;

/** Doctor's steps, and those that only the manual or a finding has. */
export type Step =
  | RecoveryStep
  /** Starts empty members with `--auto-join --restore-from`. */
  | { readonly type: 'start-restoring' }
  | { readonly type: 'promote' | 'remove' | 'update'; readonly member: ListedMember };

type StepOf<T> = Extract<Step, { readonly type: T }>;

const POLL_MS = 100;
/** Covers a supervisor's restart, the 5 s for which peers must be connected, and an election. */
const PATIENCE_MS = 12_000;
/** A new token gives a restored cluster IDs that no earlier one had. */
const IDS_PER_TOKEN = 100_000n;

export class StepRunner {
  readonly #world: World;
  /** Turns on a machine that the operator or a disaster has turned off. */
  readonly #releases = new Map<Server, () => void>();
  /** The machines that have switched to the new data directory of the current restore. */
  readonly #switched = new Set<Server>();
  #tokens = 0n;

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

  beginProcedure(): void {
    this.#tokens++;
    this.#switched.clear();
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
    if (listed.length === 0) return all;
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
      case 'copy-data':
        for (const server of hosts) this.#fetchDirectory(server, step.member.dataDir);
        return true;
      case 'stop':
      case 'stop-all':
        for (const server of hosts) this.stop(server);
        return true;
      case 'move-aside':
        for (const server of hosts) this.empty(server);
        return true;
      case 'start':
        for (const server of hosts) this.#start(server, { onlyJoins: true });
        return true;
      case 'force':
      case 'remove-flag':
        for (const server of hosts) this.#restartSurvivor(server, step.type === 'force');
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
        for (const server of hosts) yield* this.#restore(step, server);
        return true;
      case 'start-restored':
        for (const server of hosts) {
          this.#switchDirectory(server);
          this.#start(server, { onlyJoins: true, initialCluster: this.#listOf(step) });
        }
        return true;
      case 'start-restoring':
        for (const server of this.#world.members) {
          const restore = hosts.includes(server) ? {} : { restore: null };
          this.#start(server, { initialCluster: this.#listOf(step), ...restore });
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
  }

  /** Copies a data directory that is on another machine. */
  #fetchDirectory(server: Server, dataDir: string): void {
    const source = this.#world.members.find(({ host }) => host.name === dataDir);
    if (source === undefined || source === server) return;
    this.stop(server);
    server.mount(source.image());
  }

  #listOf(step: Step): Server['flags']['initialCluster'] {
    return this.hostsOf(step).map(({ flags, url }) => ({ name: flags.name, peerURLs: [url] }));
  }

  #start(server: Server, flags: Partial<Server['flags']>, force = false): void {
    this.stop(server);
    const { name, advertisePeerURLs, initialCluster } = server.flags;
    server.flags = { name, advertisePeerURLs, initialCluster, ...flags };
    server.forceNewCluster = force;
    this.resume(server);
  }

  #restartSurvivor(server: Server, force: boolean): void {
    this.stop(server);
    if (force) {
      const volume = server.image();
      volume.home.peerFiles.remove(FORCE_RECORD, () => undefined);
      volume.home.peerFiles.crash('all');
      server.mount(volume);
      this.#world.checker.forcing(server);
    }
    this.#start(server, { onlyJoins: true }, force);
  }

  *#join({ member, replaces, initialCluster }: StepOf<'join'>, server: Server): Activity<boolean> {
    const { checker, deployment } = this.#world;
    const isManual = deployment.bootstrap === 'static';
    if (isManual) {
      // `member replace` rejects a member that is running.
      if (replaces && checker.isServing(server)) return false;
      if (replaces && !(yield* this.#remove(member))) return false;
      const addition = MemberAddRequest.encode({ peerURLs: [server.url], isLearner: true });
      if (!(yield* this.#request(Method.MEMBER_ADD, addition))) return false;
    }
    const named = initialCluster.map((one) => ({
      name: this.#world.members.find((other) => isHostOf(other, one))?.flags.name ?? one.name,
      peerURLs: one.id === member.id ? [server.url] : one.peerURLs,
    }));
    this.#start(server, { onlyJoins: true, initialCluster: named });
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
    const { members, checker, timeline } = this.#world;
    for (const endMs = timeline.nowMs + PATIENCE_MS; timeline.nowMs < endMs; yield 500) {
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

  /** Returns false if the machine already has the new directory, into which a restore is refused. */
  #switchDirectory(server: Server): boolean {
    if (this.#switched.has(server)) return false;
    this.#switched.add(server);
    this.empty(server);
    return true;
  }

  *#restore(step: StepOf<'restore'>, server: Server): Activity {
    if (!this.#switchDirectory(server)) return;
    const { deployment, checker } = this.#world;
    const idOf = (urls: readonly string[]): bigint =>
      deployment.memberIdOf(urls) + IDS_PER_TOKEN * this.#tokens;
    const known = this.#listOf(step).map((one) => ({ ...one, id: idOf(one.peerURLs) }));
    const memberId = idOf([server.url]);
    const clusterId = deployment.clusterIdOf(known.map(({ id }) => id));
    const restorePoint = `${step.archive.url} ${step.archive.lastIndex}`;
    if (this.#switched.size === 1) checker.choosing(server)(restorePoint);
    const identity = { clusterId, memberId, incarnation: memberId };
    server.restoreOffline({ identity, isInitial: true, restorePoint }, known);
    yield* this.until(() => !server.host.isUp);
  }
}

export function isHostOf({ flags, url }: Server, { name, peerURLs }: ListedMember): boolean {
  return name === '' ? peerURLs.includes(url) : name === flags.name;
}

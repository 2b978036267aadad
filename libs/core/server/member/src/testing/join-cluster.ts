/** Real members that bootstrap or join a cluster, on in-memory disks and a virtual clock. */
import { attachAutoJoin } from '@conclave/admission';
import { NO_PROBE, type Probe, Random, assertDefined, PollLoop } from '@conclave/base';
import { attachInsight } from '@conclave/insight';
import { IMPORT_SERVICE } from '@conclave/migration/rpc';
import {
  type ConfiguredMembers,
  type JoinHandler,
  type JoinReply,
  type JoinRequest,
  type JoinStore,
  type JoinTransport,
  type PeerReport,
  type Plan,
  type StartFlags,
  type UnusableData,
  decodeJoinRequest,
  decodeJoinResponse,
  encodeJson,
} from '@conclave/recovery';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import {
  ISOLATED_STARTUP,
  LocalNetwork,
  MemoryHome,
  START_FLAGS,
  TaskQueue,
  VirtualClock,
  memoryStartupDisk,
  newMemoryMember,
  openMemoryMember,
} from '@conclave/testkit';
import { attachPresence } from '../join/presence.js';
import { type MemberSettings, SETTINGS_DEFAULT, memberOptions } from '../member-options.js';
import type { Member, MemberPorts } from '../member.js';
import { newClusterLog } from '../startup/initial-log.js';
import type { StartupPorts } from '../startup/ports.js';
import { type StartedMember, Startup } from '../startup/startup.js';

const STEP_MS = 50;

export interface HostOptions extends Partial<StartFlags> {
  readonly token?: string;
  readonly rejoinsAfterRemoval?: boolean;
  /** Why the previous member in the process has stopped using its data. */
  readonly unusable?: UnusableData;
  /** The host numbers in `--initial-cluster`. */
  readonly initial?: readonly number[];
  readonly restorePoint?: string;
  /** The restore flags apart from `--restore-from`. */
  readonly restoreOptions?: string;
  /** If true, a restore never finishes. */
  readonly stalls?: boolean;
  /** Replaces the result of reading the backups. */
  readonly readBackups?: StartupPorts['readBackups'];
  readonly removeFirstStartMark?: StartupPorts['removeFirstStartMark'];
  readonly queryPeer?: StartupPorts['queryPeer'];
  readonly configured?: Partial<ConfiguredMembers>;
  readonly settings?: Partial<MemberSettings>;
  readonly ports?: Partial<MemberPorts>;
}

export class JoinHost {
  readonly number: number;
  readonly url: string;
  home: MemoryHome;
  record: Uint8Array | null = null;
  request: Uint8Array | null = null;
  startup: Startup | null = null;
  member: Member | null = null;
  /** Serves `/join` while the member runs. */
  handle: JoinHandler | null = null;
  outcome: Plan | Error | null = null;
  /** The point of the last restore that has begun. */
  restoring: string | null = null;
  fatal: string | null = null;
  movedAside = 0;
  skipsRestore = false;
  /** Incremented by a crash, so that the tasks of the earlier run are dropped. */
  run = 0;
  /** The last logged reason for waiting, and its advice. */
  reason = '';
  advice = '';
  readonly store: JoinStore = {
    read: () => this.record,
    write: (bytes) => void (this.record = bytes),
  };
  readonly probe: Probe = {
    ...NO_PROBE,
    gauge: (name, value) => {
      if (name === 'conclave_server_restore_skipped') this.skipsRestore = value === 1;
    },
    log: (_level, message, fields) => {
      if (!message.startsWith('waiting')) return;
      this.reason = String(fields?.['reason']);
      this.advice = String(fields?.['advice']);
    },
  };

  constructor(number: number, home: MemoryHome) {
    this.number = number;
    this.url = urlOf(number);
    this.home = home;
  }

  get id(): bigint | undefined {
    return this.home.identity?.memberId;
  }

  get votes(): boolean {
    return this.member?.replica.published === true && !this.member.replica.isLearner;
  }
}

function urlOf(number: number): string {
  return `http://host:${number}`;
}

export class JoinCluster {
  readonly clock = new VirtualClock(1_000);
  readonly tasks = new TaskQueue();
  readonly network = new LocalNetwork(this.tasks);
  readonly #random = new Random(1);
  readonly #hosts = new Map<number, JoinHost>();
  readonly #initial: readonly number[];
  #incarnation = 1_000n;
  /** For the members that start from now on. */
  replaceDeadMs = 0;
  /** Returns the delay of a reply in ms, or null if the request is lost. */
  route: (from: JoinHost, to: JoinHost, request: JoinRequest) => number | null = () => 1;

  constructor(size: number) {
    this.#initial = Array.from({ length: size }, (_, i) => i + 1);
  }

  /** Returns a cluster whose members have been connected long enough to change the membership. */
  static running(size: number, replaceDeadMs = 0): JoinCluster {
    const cluster = new JoinCluster(size);
    cluster.replaceDeadMs = replaceDeadMs;
    for (const number of cluster.#initial) cluster.start(number);
    cluster.untilVoting(...cluster.#initial);
    cluster.advance(5_000);
    return cluster;
  }

  host(number: number): JoinHost {
    const ports = { log: this.tasks, state: this.tasks, random: this.#random };
    if (!this.#hosts.has(number)) {
      this.#hosts.set(number, new JoinHost(number, new MemoryHome(ports)));
    }
    return this.#hosts.get(number) as JoinHost;
  }

  get leader(): JoinHost {
    const leader = [...this.#hosts.values()].find(({ member }) => member?.replica.isLeader);
    return assertDefined(leader, 'there is a leader');
  }

  /** The leader's members by name, with `*` for a learner. */
  get names(): string[] {
    const members = this.leader.member?.replica.machine.members ?? [];
    return members.map(({ name, isLearner }) => name + (isLearner ? '*' : '')).sort();
  }

  start(number: number, options: HostOptions = {}): JoinHost {
    const host = this.host(number);
    host.outcome = null;
    const startup = new Startup(this.#flags(host, options), this.#ports(host, options));
    host.startup = startup;
    startup.start(options.unusable ?? null, (result) => {
      host.outcome = result instanceof Error ? result : result.plan;
      if (!(result instanceof Error)) this.#run(host, result, options);
    });
    return host;
  }

  crash(number: number): void {
    const host = this.host(number);
    host.run++;
    if (host.member !== null) this.network.leave(host.member.replica.memberId);
    host.startup = null;
    host.member = host.handle = null;
    host.home.crash(true);
  }

  wipe(number: number): void {
    this.crash(number);
    this.host(number).home.wipe();
    this.host(number).record = null;
  }

  advance(ms: number): void {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.clock.run(STEP_MS);
      this.tasks.run();
      this.network.sweep();
      this.tasks.run();
    }
  }

  until(check: () => boolean, ms = 20_000): void {
    for (let passed = 0; !check(); passed += STEP_MS) {
      if (passed >= ms) {
        const reasons = [...this.#hosts.values()].map((h) => `m${h.number}: ${h.reason}`);
        throw new Error(`timed out after ${ms} ms\n${reasons.join('\n')}`);
      }
      this.advance(STEP_MS);
    }
  }

  untilVoting(...numbers: number[]): void {
    this.until(() => numbers.every((number) => this.host(number).votes));
  }

  #flags(host: JoinHost, options: HostOptions): StartFlags {
    const { initial = this.#initial, token = 'a', rejoinsAfterRemoval = false } = options;
    const { restorePoint, restoreOptions = '' } = options;
    const restore = { url: 'backup', isBackupUrl: true, hasTarget: false, options: restoreOptions };
    return {
      ...START_FLAGS,
      name: `m${host.number}`,
      advertisePeerURLs: [host.url],
      initialCluster: initial.map((number) => ({ name: `m${number}`, peerURLs: [urlOf(number)] })),
      joinToken: token,
      autoJoin: { rejoinsAfterRemoval, replaceDeadMs: this.replaceDeadMs },
      restore: restorePoint === undefined ? null : restore,
      ...options,
    };
  }

  #hostPorts(host: JoinHost): Pick<MemberPorts, 'probe' | 'scheduler' | 'fatal'> {
    const { run, probe } = host;
    const yieldTo = (task: () => void): void =>
      this.tasks.yieldTo(() => void (host.run === run && task()));
    const fatal = (message: string, cause = 'none'): void =>
      void (host.fatal = `${cause}: ${message}`);
    return { probe, scheduler: { yieldTo }, fatal };
  }

  #ports(host: JoinHost, given: HostOptions): StartupPorts {
    const { run, home } = host;
    const ports = this.#hostPorts(host);
    const members = this.#flags(host, given).initialCluster;
    const featureSupported = given.feature ?? FEATURE_SUPPORTED;
    const disk = memoryStartupDisk(() => home, ports.scheduler, {
      joinRecord: host.store,
      request: { read: () => host.request, remove: () => void (host.request = null) },
      open: (bootstrap, done, skipEntry = '') =>
        openMemoryMember(home, bootstrap, { featureSupported, skipEntry }, ports, done),
      // The backups of these tests are empty.
      restore: (identity, known, point, done) => {
        host.restoring = point;
        if (given.stalls) return;
        disk.open({ identity, initialLog: newClusterLog(known) }, () => {
          home.crash(false, 'all');
          done();
        });
      },
      moveAside: (_cause, done) => {
        host.movedAside++;
        home.wipe();
        host.record = null;
        done();
      },
    });
    const backups = { isBackupUsed: false, point: given.restorePoint ?? null };
    return {
      ...ISOLATED_STARTUP,
      clock: this.clock,
      probe: host.probe,
      later: (task, ms) => void this.clock.after(ms, () => void (host.run === run && task())),
      disk,
      transport: this.#transport(host),
      ...(given.removeFirstStartMark && { removeFirstStartMark: given.removeFirstStartMark }),
      queryPeer: given.queryPeer ?? ((url, _ms, done) => done(this.#reportAt(url))),
      newIncarnation: () => ++this.#incarnation,
      resolve: (done) => done({ members, isComplete: true, ...given.configured }),
      deriveMemberId: ([url = '']) => BigInt(url.slice(url.lastIndexOf(':') + 1)),
      deriveClusterId: (ids) => ids.reduce((sum, id) => sum + (1n << id), 0n),
      readBackups: given.readBackups ?? ((done) => done(backups)),
    };
  }

  #reportAt(url: string): PeerReport | Error {
    const replica = [...this.#hosts.values()].find((host) => host.url === url)?.member?.replica;
    if (replica === undefined) return new Error('connection refused');
    const members = replica.machine.members.map((m) => ({
      ...m,
      hasStarted: m.incarnation !== 0n,
    }));
    return {
      clusterId: replica.clusterId,
      members,
      feature: 0,
      hasLeader: replica.leaderId !== 0n,
    };
  }

  #run(host: JoinHost, { opened, known }: StartedMember, given: HostOptions): void {
    const { name = `m${host.number}` } = given;
    const settings = {
      ...SETTINGS_DEFAULT,
      ...given.settings,
      name,
      advertisePeerURLs: [host.url],
    };
    const all = [...this.#hosts.values()].flatMap(({ id, url }) =>
      id === undefined ? [] : { id, name: '', peerURLs: [url] },
    );
    const { replaceDeadMs } = this;
    const joining = {
      token: 'a',
      transport: this.#transport(host),
      store: host.store,
      replaceDeadMs,
    };
    host.member = newMemoryMember(opened, memberOptions(settings, '3.7.1'), {
      ...this.#hostPorts(host),
      clock: this.clock,
      random: this.#random.fork(),
      peerFiles: host.home.peerFiles,
      known: known.length > 0 ? known : all,
      network: (side) => this.network.join(opened.memberId, side),
      ...given.ports,
    });
    host.member.attach(IMPORT_SERVICE);
    attachInsight(host.member);
    const autoJoin = given.autoJoin === null ? null : attachAutoJoin(host.member, joining);
    host.handle = autoJoin?.handle.bind(autoJoin) ?? attachPresence(host.member, joining);
    host.member.resume(() => undefined);
    this.#startPolling(host, host.member);
    host.startup = null;
  }

  #startPolling(host: JoinHost, member: Member): void {
    const { clock } = this;
    const after = (ms: number, poll: () => void): (() => void) =>
      clock.after(ms, () => {
        if (host.member === member) poll();
        this.tasks.run();
      });
    new PollLoop(member, { clock, after }).start();
  }

  #transport(from: JoinHost): JoinTransport {
    const { run } = from;
    return {
      send: ([url], request, timeoutMs, done) => {
        let isDone = false;
        const reply = (value: JoinReply, ms: number): void => {
          this.clock.after(ms, () => {
            if (!isDone && from.run === run) done(value);
            isDone = true;
          });
        };
        const to = [...this.#hosts.values()].find((host) => host.url === url);
        const delayMs = to === undefined ? null : this.route(from, to, request);
        const handler = to?.handle ?? to?.startup?.handle.bind(to.startup);
        if (delayMs === null) return reply({ type: 'unreachable', error: 'no route' }, 1);
        if (!handler) return reply({ type: 'unreachable', error: 'connection refused' }, 1);
        reply({ type: 'unreachable', error: 'timed out' }, timeoutMs);
        handler(assertDefined(decodeJoinRequest(encodeJson(request)), 'valid'), (response) =>
          reply(assertDefined(decodeJoinResponse(encodeJson(response)), 'valid'), delayMs),
        );
      },
    };
  }
}

/** Real members that start with automatic joining, on in-memory disks and a virtual clock. */
import { NO_PROBE, type Probe, Random, assertDefined } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { LocalNetwork, MemoryHome, TaskQueue, VirtualClock, localPorts } from '@conclave/testkit';
import type { JoinStore } from '../join/join-record.js';
import { type JoinOutcome, Joiner, type JoinerOptions, type JoinerPorts } from '../join/joiner.js';
import { encodeJson } from '../join/json-schema.js';
import {
  type JoinReply,
  type JoinRequest,
  type JoinTransport,
  decodeJoinRequest,
  decodeJoinResponse,
} from '../join/messages.js';
import type { ConfiguredMembers } from '../join/named-clusters.js';
import { type MemberSettings, SETTINGS_DEFAULT, memberOptions } from '../member-options.js';
import { Member, type MemberPorts } from '../member.js';
import { openMember } from '../startup/open-member.js';

const STEP_MS = 50;

type Start = Extract<JoinOutcome, { type: 'start' }>;

export interface HostOptions extends Partial<JoinerOptions> {
  /** The host numbers in `--initial-cluster`. */
  readonly initial?: readonly number[];
  readonly restorePoint?: string;
  /** Replaces the result of reading the backups. */
  readonly readBackups?: JoinerPorts['chooseRestorePoint'];
  readonly configured?: Partial<ConfiguredMembers>;
  /** If false, the running member has no `--auto-join`. */
  readonly hasFlag?: boolean;
  readonly settings?: Partial<MemberSettings>;
  readonly ports?: Partial<MemberPorts>;
}

export class JoinHost {
  readonly number: number;
  readonly url: string;
  home: MemoryHome;
  record: Uint8Array | null = null;
  joiner: Joiner | null = null;
  member: Member | null = null;
  outcome: JoinOutcome | null = null;
  fatal: string | null = null;
  movedAside = 0;
  /** Incremented by a crash, so that the tasks of the earlier run are dropped. */
  run = 0;
  /** The last logged reason for waiting. */
  reason = '';
  readonly store: JoinStore = {
    read: () => this.record,
    write: (bytes) => void (this.record = bytes),
  };
  readonly probe: Probe = {
    ...NO_PROBE,
    log: (_level, message, fields) => {
      if (message.startsWith('waiting')) this.reason = String(fields?.['reason']);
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
    if (host.home.identity !== null && !options.unusable) this.#open(host, null, options);
    else this.#join(host, options);
    return host;
  }

  crash(number: number): void {
    const host = this.host(number);
    host.run++;
    host.joiner?.stop();
    if (host.member !== null) this.network.leave(host.member.replica.memberId);
    host.joiner = null;
    host.member = null;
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
      for (const { member } of this.#hosts.values()) member?.poll();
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

  #join(host: JoinHost, options: HostOptions): void {
    const { initial = this.#initial, restorePoint = null } = options;
    const members = initial.map((number) => ({ name: `m${number}`, peerURLs: [urlOf(number)] }));
    const defaults = { token: 'a', feature: FEATURE_SUPPORTED, mayBootstrap: true, unusable: null };
    const self = { name: `m${host.number}`, peerURLs: [host.url], restores: restorePoint !== null };
    host.joiner = new Joiner(
      { ...defaults, ...self, ...options },
      {
        clock: this.clock,
        probe: host.probe,
        later: (task, ms) => void this.clock.after(ms, task),
        transport: this.#transport(host),
        store: host.store,
        newIncarnation: () => ++this.#incarnation,
        resolve: (done) => done({ members, isComplete: true, ...options.configured }),
        deriveMemberId: ([url = '']) => BigInt(url.slice(url.lastIndexOf(':') + 1)),
        deriveClusterId: (ids) => ids.reduce((sum, id) => sum + (1n << id), 0n),
        chooseRestorePoint: options.readBackups ?? ((done) => done(restorePoint)),
        moveAside: (done) => {
          host.movedAside++;
          host.home.wipe();
          host.record = null;
          done();
        },
      },
    );
    host.joiner.start((outcome) => {
      host.outcome = outcome;
      if (outcome.type === 'start') this.#open(host, outcome, options);
    });
  }

  #open(host: JoinHost, plan: Start | null, given: HostOptions): void {
    const { run, home, probe, store } = host;
    const scheduler = {
      yieldTo: (task: () => void) => this.tasks.yieldTo(() => void (host.run === run && task())),
    };
    const fatal = (message: string, cause = 'none'): void => {
      host.fatal = `${cause}: ${message}`;
    };
    const options = { logSegmentBytes: 64 * 1024, store: {}, featureSupported: FEATURE_SUPPORTED };
    openMember(home, plan, options, { probe, scheduler, fatal }, (failure, opened) => {
      if (opened === null) throw failure ?? new Error('the member did not open');
      const { name = `m${host.number}`, hasFlag = true } = given;
      const settings = {
        ...SETTINGS_DEFAULT,
        ...given.settings,
        name,
        advertisePeerURLs: [host.url],
      };
      const known = [...this.#hosts.values()].flatMap(({ id, url }) =>
        id === undefined ? [] : { id, name: '', peerURLs: [url] },
      );
      const ports = localPorts(opened.memberId, this.network, {
        clock: this.clock,
        scheduler,
        probe,
        fatal,
        random: this.#random.fork(),
        peerFiles: home.peerFiles,
        known: plan?.known ?? known,
      });
      const autoJoin = hasFlag
        ? { token: 'a', transport: this.#transport(host), store, replaceDeadMs: this.replaceDeadMs }
        : undefined;
      host.member = new Member(opened, memberOptions(settings, '3.7.1'), {
        ...ports,
        ...given.ports,
        autoJoin,
      });
      host.member.resume(() => undefined);
      host.joiner = null;
    });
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
        const handler = to?.member?.autoJoin ?? to?.joiner;
        if (delayMs === null) return reply({ type: 'unreachable', error: 'no route' }, 1);
        if (to?.member?.autoJoin === null) return reply({ type: 'unsupported' }, 1);
        if (!handler) return reply({ type: 'unreachable', error: 'connection refused' }, 1);
        reply({ type: 'unreachable', error: 'timed out' }, timeoutMs);
        handler.handle(assertDefined(decodeJoinRequest(encodeJson(request)), 'valid'), (response) =>
          reply(assertDefined(decodeJoinResponse(encodeJson(response)), 'valid'), delayMs),
        );
      },
    };
  }
}

/**
 * Takes the leader away again and again, while clients that never retry use the other members. None of
 * their requests may fail or take much longer than the election, and a link that flaps must cause no
 * new term (C11).
 */
import { CallerMetadata, type Metadata, Random, Status, type StatusCode } from '@conclave/base';
import type { Replica } from '@conclave/replica';
import {
  LeaseKeepAliveRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
} from '@conclave/wire';
import { ExitCode } from '../failure.js';
import type { Cluster } from './cluster.js';
import type { SimMember } from './processes/member.js';
import type { SimClient } from './workload/client.js';
import { Method, getRequest, putRequest } from './workload/requests.js';

/** Each loss, with the longest time that a request may take. Null: the election plus `AFTER_ELECTION_MS`. */
const LOSSES = {
  transfer: 100,
  stop: 100,
  kill: 300,
  power: null,
  pause: null,
  isolate: null,
  'cannot send': null,
  'cannot receive': null,
} as const;
type Loss = keyof typeof LOSSES;
export const FAILOVERS = [...Object.keys(LOSSES), 'flap'] as readonly (Loss | 'flap')[];

const AFTER_ELECTION_MS = 200;
/** In election timeouts: the start of one round to the next, and to the end of its fault. */
const [ROUND, FAULT] = [10, 6];
const REQUESTS_PER_ELECTION = 12;

const ROOT: Metadata = new Map([[CallerMetadata.COMMON_NAME, 'root']]);
const ROOT_WITH_LEADER: Metadata = new Map([...ROOT, ['hasleader', 'true']]);
const GET = RangeRequest.encode(getRequest('none'));
/** The leader must respond even if a lease does not exist. */
const READS: readonly (readonly [method: string, body: Uint8Array])[] = [
  [Method.RANGE, GET],
  [Method.RANGE_STREAM, GET],
  [Method.TIME_TO_LIVE, LeaseTimeToLiveRequest.encode({ ID: -1n, keys: false })],
  [Method.KEEP_ALIVE, LeaseKeepAliveRequest.encode({ ID: -1n })],
];

export class FailoverDriver {
  readonly #cluster: Cluster;
  readonly #random: Random;
  #isStopped = false;
  #clients = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#random = new Random(cluster.scenario.seed ^ 0x5eed_0054);
    const roundMs = ROUND * cluster.electionMs;
    for (let atMs = roundMs; atMs + roundMs <= cluster.scenario.durationMs; atMs += roundMs) {
      cluster.time.after(atMs, () => this.#startRound());
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  #startRound(): void {
    const { members, time, electionMs, coverage, trace } = this.#cluster;
    const leader = members.find((m) => m.replica?.isLeader === true);
    const isSettled = ({ isServing, replica }: SimMember): boolean =>
      isServing &&
      replica !== null &&
      replica.leaderId === leader?.id &&
      replica.machine.feature >= replica.machine.featureMin &&
      members.every(({ id }) => replica.isConnected(id));
    if (this.#isStopped || leader === undefined || !members.every(isSettled)) return;
    const survivors = members.filter((member) => member !== leader);
    const kind = this.#random.pick(FAILOVERS);
    coverage.count(`failover ${kind}`);
    if (kind === 'flap') return this.#flap(leader, this.#random.pick(survivors));
    const delayMs = electionMs / 2 + this.#random.below(electionMs / 2);
    for (const survivor of survivors) this.#use(survivor, kind, delayMs);
    time.after(delayMs, () => {
      trace.note('sim', `failover: ${kind} of ${leader.host.name}`);
      time.after(FAULT * electionMs - delayMs, this.#lose(leader, survivors, kind));
    });
  }

  /** Returns the function that ends the fault. */
  #lose(leader: SimMember, survivors: readonly SimMember[], loss: Loss): () => void {
    const { network, electionMs } = this.#cluster;
    const { host, replica } = leader;
    const nothing = (): void => undefined;
    if (loss === 'transfer') {
      replica?.transferLeader(this.#random.pick(survivors).id, electionMs, nothing);
      return nothing;
    }
    if (loss === 'pause') {
      host.pause();
      return () => host.resume();
    }
    if (loss === 'stop' || loss === 'kill' || loss === 'power') {
      const crash = (): void => leader.crash(loss === 'power');
      if (loss === 'stop') replica?.handOver(electionMs, () => host.scheduler.yieldTo(crash));
      else crash();
      return () => leader.start();
    }
    for (const other of survivors) {
      if (loss !== 'cannot receive') network.block(host, other.host);
      if (loss !== 'cannot send') network.block(other.host, host);
    }
    return () => network.heal();
  }

  #flap(leader: SimMember, follower: SimMember): void {
    const { time, electionMs, members } = this.#cluster;
    const term = leader.replica?.term;
    for (let n = 0; n < 20; n++) {
      time.after(this.#random.below(3 * electionMs), () => {
        const [from, to] = this.#random.chance(0.7) ? [leader, follower] : [follower, leader];
        from.network?.reset(to.id);
      });
    }
    time.after(FAULT * electionMs, () => {
      if (members.every(({ replica }) => replica?.term === term)) return;
      this.#fail(
        `a link between ${leader.host.name} and ${follower.host.name} flapped, and term ${term} ended`,
      );
    });
  }

  /** Sends requests to a survivor from now on. Some are in flight at the fault, after `faultMs`. */
  #use(survivor: SimMember, loss: Loss, faultMs: number): void {
    const { time, electionMs } = this.#cluster;
    const replica = survivor.replica as Replica;
    const { engine, term } = replica;
    const client = this.#cluster.newClient(`f${++this.#clients}`, (one) => one === survivor);
    let electedMs = Number.POSITIVE_INFINITY;
    const stopListening = replica.onLeaderChange(() => {
      if (replica.leaderId === 0n || replica.term === term) return;
      electedMs = time.nowMs;
      stopListening();
    });
    let count = 0;
    const send = (): void => {
      const startMs = time.nowMs;
      this.#request(client, ++count, (method, code, message) => {
        // The outcome of a write that may be part of a snapshot is really unknown.
        if (replica.engine !== engine) return this.#cluster.coverage.count('failover by snapshot');
        const what = `${method} at ${survivor.host.name} after "${loss}"`;
        const limitMs = LOSSES[loss] ?? Math.max(0, electedMs - startMs) + AFTER_ELECTION_MS;
        const tookMs = Math.round(time.nowMs - startMs);
        if (code === Status.UNAVAILABLE || code === Status.DEADLINE_EXCEEDED) {
          this.#fail(`${what} failed: ${message}`);
        } else if (tookMs > limitMs) this.#fail(`${what} took ${tookMs} ms`);
      });
    };
    const times = Array.from({ length: 4 * REQUESTS_PER_ELECTION }, () =>
      this.#random.below(4 * electionMs),
    );
    for (let n = 0; n < 8; n++) times.push(faultMs + 2 * this.#random.fraction() - 1);
    client.connect(() => times.forEach((ms) => client.host.after(ms, send)));
  }

  #request(
    client: SimClient,
    count: number,
    done: (method: string, code: StatusCode, message: string) => void,
  ): void {
    if (this.#random.chance(0.5)) {
      const name = `${client.host.name}-${count}`;
      const body = PutRequest.encode(putRequest(`u/${name}`, name));
      return client.unary('failover put', Method.PUT, body, null, (outcome) => {
        if (outcome.type === 'ok') done(Method.PUT, Status.OK, '');
        else done(Method.PUT, outcome.code as StatusCode, outcome.message);
      });
    }
    const [method, body] = this.#random.pick(READS);
    const events = {
      message: () => undefined,
      ended: (code: StatusCode, message: string) => done(method, code, message),
      drained: () => undefined,
    };
    const call = client.open(method, null, events, this.#random.pick([ROOT, ROOT_WITH_LEADER]));
    call?.send(body);
    call?.halfClose();
  }

  #fail(text: string): void {
    if (!this.#isStopped) this.#cluster.fail(ExitCode.LIVENESS, 'C11', text);
  }
}

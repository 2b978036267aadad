/** The production member and client endpoints, on in-memory storage and a clock that can jump forward. */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { AuthPorts } from '@conclave/api';
import { type Clock, NO_PROBE, Random, hexId, PollLoop } from '@conclave/base';
import { ClientEndpoints, type NodeView } from '@conclave/client-endpoints';
import { jsonEndpoint, plainEndpoint, socketEndpoint } from '@conclave/http-api';
import { ALARM_NAMES, type Member, SETTINGS_DEFAULT, memberOptions } from '@conclave/member';
import { IMPORT_SERVICE } from '@conclave/migration/rpc';
import { ETCD_VERSION, SYSTEM_CLOCK, SYSTEM_SCHEDULER } from '@conclave/process';
import { type Proposal, type Replica, memberProposal } from '@conclave/replica';
import { type SoleMemberPorts, openSoleMember } from '@conclave/testkit';
import { CompactionRequest, LeaseExpire, RequestField } from '@conclave/wire';

/** How far the clock jumps in each event-loop iteration until the member is ready. */
const STARTUP_STEP_MS = 10;
const PROPOSAL_TIMEOUT_MS = 30_000;
/** Bounds the wait for writes in flight, which a busy client could prolong indefinitely. */
const SETTLE_ITERATIONS_MAX = 1_000;
const EXPIRIES_PER_BATCH = 1_000;

class OffsetClock implements Clock {
  #offsetMs = 0;
  /** The timer of the `PollLoop`, which always cancels one before it sets the next. */
  #timer: { readonly dueMs: number; readonly task: () => void } | null = null;

  monotonicMs(): number {
    return SYSTEM_CLOCK.monotonicMs() + this.#offsetMs;
  }

  wallMs(): number {
    return SYSTEM_CLOCK.wallMs() + Math.floor(this.#offsetMs);
  }

  /** Replaces the timer. Returns a function that cancels it. */
  after(ms: number, task: () => void): () => void {
    const timeout = setTimeout(task, ms);
    this.#timer = { dueMs: this.monotonicMs() + ms, task };
    return () => clearTimeout(timeout);
  }

  /** Runs the timer if it becomes due. */
  jump(ms: number): void {
    this.#offsetMs += ms;
    if (this.#timer !== null && this.#timer.dueMs <= this.monotonicMs()) this.#timer.task();
  }
}

export class TestMember {
  readonly #member: Member;
  readonly #clock: OffsetClock;
  readonly #loop: PollLoop;
  #endpoints: ClientEndpoints | null = null;

  private constructor(member: Member, clock: OffsetClock, loop: PollLoop) {
    this.#loop = loop;
    this.#member = member;
    this.#clock = clock;
  }

  /** Resolves when the member can serve clients. It advertises `clientUrl`. */
  static async start(clientUrl: string): Promise<TestMember> {
    const clock = new OffsetClock();
    const settings = { ...SETTINGS_DEFAULT, advertiseClientURLs: [clientUrl] };
    const member = await new Promise<Member>((resolve) =>
      openSoleMember(memberOptions(settings, ETCD_VERSION), hostPorts(clock), (opened) => {
        opened.attach(IMPORT_SERVICE);
        resolve(opened);
      }),
    );
    const loop = new PollLoop(member, { clock, after: (ms, task) => clock.after(ms, task) });
    loop.start();
    const { replica } = member;
    // A new cluster enables its features in a periodic task, which the clock's steps bring forward.
    while (!replica.published) {
      await nextIteration();
      clock.jump(STARTUP_STEP_MS);
    }
    return new TestMember(member, clock, loop);
  }

  get machine(): Replica['machine'] {
    return this.#member.replica.machine;
  }

  /** Needed only outside a worker thread, which is terminated instead. */
  async stop(): Promise<void> {
    const endpoints = this.#endpoints;
    if (endpoints !== null) await new Promise<void>((resolve) => endpoints.shutdown(0, resolve));
    this.#loop.stop();
  }

  /** Serves clients on a free loopback port, and returns that port. */
  async listen(): Promise<number> {
    const { api, replica } = this.#member;
    const ports = { handler: api, view: viewOf(replica), probe: NO_PROBE, exposition: () => '' };
    const endpoints = new ClientEndpoints({}, ports, [
      socketEndpoint,
      jsonEndpoint,
      plainEndpoint(),
    ]);
    this.#endpoints = endpoints;
    return (await endpoints.listen('http://127.0.0.1:0')).port;
  }

  /**
   * The member treats a jump of its clock as a pause, after which leases get a grace period. So this
   * proposes the expiries that the leader would propose after that period.
   */
  async advanceClock(ms: number): Promise<void> {
    const { replica } = this.#member;
    const { leases } = replica.machine;
    // The jump would make the writes in flight time out.
    for (let i = 0; i < SETTLE_ITERATIONS_MAX && replica.pendingProposals > 0; i++) {
      await nextIteration();
    }
    this.#clock.jump(ms);
    const { nowMs } = replica;
    for (;;) {
      leases.enforceDeadlines(nowMs);
      if (!leases.hasExpiryBacklog(nowMs)) return;
      const expiries = leases.expired(nowMs, EXPIRIES_PER_BATCH, PROPOSAL_TIMEOUT_MS).map((id) => {
        const body = LeaseExpire.encode({ leaseID: [id], term: replica.term });
        return this.#propose(memberProposal(RequestField.LEASE_EXPIRE, body));
      });
      await Promise.all(expiries);
    }
  }

  async compact(): Promise<number> {
    const { revision } = this.#member.replica.machine.store;
    const body = CompactionRequest.encode({ revision, physical: false });
    await this.#propose(memberProposal(RequestField.COMPACTION, body));
    return revision;
  }

  /**
   * Bypasses authentication. An entry that is applied without effect is not an error: the revision was
   * already compacted, or the lease revoked.
   */
  #propose(proposal: Proposal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#member.replica.propose(proposal, PROPOSAL_TIMEOUT_MS, (result) => {
        if (result.ok) resolve();
        else reject(new Error(`a proposal failed: ${result.code}`));
      });
    });
  }
}

function hostPorts(clock: Clock): SoleMemberPorts {
  return {
    clock,
    scheduler: SYSTEM_SCHEDULER,
    random: new Random(randomInt(2 ** 32)),
    auth: authPorts(clock),
    sha256: () => createHash('sha256'),
    newBackupId: () => randomBytes(8).toString('hex'),
    newMemberId: () => randomBytes(8).readBigUInt64BE(),
    fatal(message) {
      throw new Error(message);
    },
  };
}

/** bcrypt is a native module and deliberately slow, and these hashes protect only test passwords. */
function authPorts(clock: Clock): AuthPorts {
  const hashOf = (password: string): string => createHash('sha256').update(password).digest('hex');
  const soon = (task: () => void): (() => void) => {
    const immediate = setImmediate(task);
    return () => clearImmediate(immediate);
  };
  return {
    passwords: {
      hash: (password, done) => soon(() => done(null, hashOf(password))),
      verify: (password, hash, done) => soon(() => done(null, hashOf(password) === hash)),
    },
    jwt: null,
    randomBytes,
    wallMs: () => clock.wallMs(),
  };
}

function viewOf(replica: Replica): NodeView {
  const { machine } = replica;
  return {
    clusterId: () => hexId(replica.clusterId),
    versions() {
      const cluster = machine.clusterVersion || null;
      return { server: ETCD_VERSION, cluster, storage: cluster };
    },
    alarms: () => machine.alarms.map(({ alarm }) => ALARM_NAMES[alarm] ?? 'UNKNOWN'),
    hasLeader: () => replica.leaderId !== 0n,
    isLearner: () => false,
  };
}

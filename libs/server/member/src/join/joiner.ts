/**
 * Determines how a member without usable data starts (ADR 20). It queries its contacts in rounds
 * until it can bootstrap a cluster with them, or until the leader has added it as a learner.
 *
 * Invariants: the incarnation is durable before it is reported, and a decision before it is
 * reported or acted on. Unusable data stays in place until the leader has added the replacement.
 */
import { type Probe, hexId } from '@conclave/base';
import type { KnownPeer } from '../peers/known-peers.js';
import {
  type InitialLog,
  JOINING_LOG,
  type MemberIdentity,
  newClusterLog,
  resolveInitialMembers,
} from '../startup/initial-log.js';
import { BackupCheck, type BackupCheckPorts } from './backup-check.js';
import {
  type ContactReply,
  collectEmptyMembers,
  coordinatorOf,
  entryIn,
  findDecision,
  hasRun,
  isConfirmed,
  tokenIsUsed,
} from './bootstrap-rule.js';
import {
  Contacts,
  checkMembers,
  findLeader,
  findPredecessor,
  sharesUrl,
  statusesOf,
} from './join-rule.js';
import {
  type JoinRecord,
  type JoinStore,
  type UnusableData,
  newJoinRecord,
  readJoinRecord,
  writeJoinRecord,
} from './join-record.js';
import {
  type BootstrapDecision,
  CHANGE_TIMEOUT_MS,
  type EmptyStatus,
  type InitialIncarnation,
  type JoinRequest,
  type JoinResponse,
  type JoinTransport,
  type MemberStatus,
  STATUS_TIMEOUT_MS,
  checkToken,
  describeReply,
  wait,
} from './messages.js';
import { type ConfiguredMembers, NamedClusters } from './named-clusters.js';
import { WaitLog } from './wait-log.js';

const RETRY_MS = 300;
/**
 * Long enough to receive the announcement of a member that the configuration omits, and for a running
 * cluster to publish to a discovery token that was recreated.
 */
const ANNOUNCEMENT_WAIT_MS = 3_000;

export interface JoinerOptions {
  readonly name: string;
  readonly peerURLs: readonly string[];
  /** See `JoinRequest`. */
  readonly token: string;
  /** The highest feature number that this build supports. */
  readonly feature: number;
  /** False with `--initial-cluster-state existing`. */
  readonly mayBootstrap: boolean;
  /** Whether a new cluster starts from a backup. */
  readonly restores: boolean;
  /** Null if the data directory is empty. */
  readonly unusable: UnusableData | null;
  /** Whether a removed member joins again even if it has no successor in the cluster. */
  readonly rejoinsAfterRemoval?: boolean;
}

export interface JoinerPorts extends BackupCheckPorts {
  readonly probe: Probe;
  later(task: () => void, ms: number): void;
  readonly transport: JoinTransport;
  /** With unusable data, it is not accessed before `moveAside`. */
  readonly store: JoinStore;
  /** Returns a random 64-bit number other than 0. */
  newIncarnation(): bigint;
  /** Returns the members from the flags or from discovery. Called in every round. */
  resolve(done: (result: ConfiguredMembers | Error) => void): void;
  deriveMemberId(peerURLs: readonly string[]): bigint;
  deriveClusterId(memberIds: readonly bigint[]): bigint;
  /** Preserves the unusable data elsewhere, and leaves the directory and `store` empty. */
  moveAside(done: () => void): void;
}

export type JoinOutcome =
  | {
      readonly type: 'start';
      readonly identity: MemberIdentity;
      readonly initialLog: InitialLog;
      readonly known: readonly KnownPeer[];
      /** If set, the member starts from this backup instead of `initialLog`. */
      readonly restorePoint: string | null;
    }
  /** An operator removed this member, so it stays out of the cluster. */
  | { readonly type: 'removed' }
  | { readonly type: 'failed'; readonly message: string };

export class Joiner {
  readonly #options: JoinerOptions;
  readonly #ports: JoinerPorts;
  readonly #contacts: Contacts;
  readonly #named: NamedClusters;
  readonly #log: WaitLog;
  readonly #backups: BackupCheck;
  #record: JoinRecord | null = null;
  /** The members of a new cluster, or null if the configuration does not define one. */
  #initialMembers: readonly KnownPeer[] | null = null;
  #publishedId: bigint | null = null;
  /** How often this member has responded to the coordinator's last round. */
  #confirmations = 0;
  /** When the initial members became known. */
  #completeMs = 0;
  #hasRequestedAdmission = false;
  /** The role of the predecessor, which the cluster forgets when it removes that member. */
  #staysLearner = false;
  #isSuccessor = false;
  #hasFinished = false;
  /** Null before `start` and after `stop`. */
  #done: ((outcome: JoinOutcome) => void) | null = null;

  constructor(options: JoinerOptions, ports: JoinerPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#contacts = new Contacts(options.peerURLs);
    this.#named = new NamedClusters(options);
    this.#log = new WaitLog('waiting to join the cluster', ports.clock, ports.probe);
    this.#backups = new BackupCheck(ports);
  }

  /** Call this once the peer port passes requests to `handle`. */
  start(done: (outcome: JoinOutcome) => void): void {
    this.#done = done;
    this.#record = this.#options.unusable === null ? readJoinRecord(this.#ports.store) : null;
    if (this.#record === null || this.#record.incarnation === 0n) this.#renewIncarnation();
    this.#round();
  }

  stop(): void {
    this.#done = null;
  }

  handle(request: JoinRequest, respond: (response: JoinResponse) => void): void {
    const rejection = checkToken(request, this.#options.token);
    if (rejection !== null) return respond(rejection);
    if (request.type === 'announce') {
      this.#contacts.learn(request.peerURLs);
      return respond({ type: 'ok' });
    }
    if (request.type !== 'status') return respond(wait('it is not the leader'));
    const decision = this.#record?.decision ?? null;
    if (decision !== null) return respond({ type: 'bootstrapping', decision });
    if (request.confirms) this.#confirmations++;
    const consent = this.#consent();
    respond(typeof consent === 'string' ? wait(consent) : consent);
  }

  get #incarnation(): bigint {
    return this.#record?.incarnation ?? 0n;
  }

  #renewIncarnation(): void {
    this.#record = newJoinRecord(this.#ports.newIncarnation());
    if (this.#options.unusable === null) writeJoinRecord(this.#ports.store, this.#record);
  }

  /** Returns this member's consent to a bootstrap, or the reason why it withholds it. */
  #consent(): EmptyStatus | string {
    const { name, unusable, mayBootstrap, restores } = this.#options;
    if (unusable !== null) return `"${name}" has data that is unusable (${unusable.cause})`;
    if (!mayBootstrap) return `"${name}" has --initial-cluster-state existing`;
    if (this.#hasFinished) return `"${name}" is joining a cluster`;
    const [unlisted] = this.#contacts.survivors;
    if (unlisted !== undefined) {
      return `"${name}" found a cluster that includes ${unlisted.join()}, which is not an initial member`;
    }
    if (this.#initialMembers === null) {
      return `"${name}" has not discovered all initial members yet`;
    }
    const self = this.#initialMembers.find((member) => member.name === name);
    if (self === undefined) {
      const names = this.#initialMembers.map((member) => member.name).join(', ');
      return `"${name}" is not one of the initial members (${names})`;
    }
    const point = this.#backups.result;
    if (point instanceof Error) return point.message;
    if (point === null && this.#publishedId !== null) return tokenIsUsed(this.#publishedId);
    const clusterId = this.#ports.deriveClusterId(this.#initialMembers.map(({ id }) => id));
    const incarnation = this.#incarnation;
    return { type: 'empty', clusterId, memberId: self.id, incarnation, restores };
  }

  #round(): void {
    this.#ports.resolve(
      this.#whileRunning((configured) => {
        const failure = configured instanceof Error ? configured.message : null;
        this.#configure(configured instanceof Error ? null : configured);
        const confirmations = this.#confirmations;
        this.#query(false, (replies) => {
          // A decision in these replies may be older than the one that was just confirmed.
          if (confirmations !== this.#confirmations) this.#retry(null);
          else this.#evaluate(replies, failure);
        });
      }),
    );
  }

  /** After a failure to resolve, the previous contacts still serve to find a cluster. */
  #configure(configured: ConfiguredMembers | null): void {
    if (this.#initialMembers === null) this.#completeMs = this.#ports.clock.monotonicMs();
    this.#initialMembers = null;
    if (configured === null) return;
    const { members, isComplete, publishedId = null } = configured;
    this.#publishedId = publishedId;
    this.#contacts.configure(members.map(({ peerURLs }) => peerURLs));
    const deriveId = (urls: readonly string[]): bigint => this.#ports.deriveMemberId(urls);
    if (isComplete) {
      this.#initialMembers = resolveInitialMembers({ initialCluster: members }, deriveId);
    }
    const ids = this.#initialMembers?.map(({ id }) => id);
    this.#named.configure(configured, ids === undefined ? null : this.#ports.deriveClusterId(ids));
  }

  #query(confirms: boolean, done: (replies: readonly ContactReply[]) => void): void {
    const { token, peerURLs: own } = this.#options;
    const request: JoinRequest = { type: 'status', token, peerURLs: own, confirms };
    const contacts = this.#contacts.all;
    if (contacts.length === 0) return done([]);
    const replies: ContactReply[] = [];
    let pending = contacts.length;
    contacts.forEach((peerURLs, i) => {
      this.#ports.transport.send(peerURLs, request, STATUS_TIMEOUT_MS, (reply) => {
        replies[i] = { peerURLs, reply };
        if (--pending === 0 && this.#done !== null) done(replies);
      });
    });
  }

  #evaluate(replies: readonly ContactReply[], resolveFailure: string | null): void {
    if (hasRun(replies, this.#incarnation)) this.#renewIncarnation();
    const decision = this.#record?.decision ?? findDecision(replies, this.#incarnation);
    if (decision !== null) return this.#bootstrap(decision);
    const screened = this.#named.screen(replies);
    for (const { peerURLs, reply } of replies) {
      if (reply.type === 'member') this.#contacts.mark(peerURLs, this.#named.isUnrelated(reply));
    }
    this.#joinOrBootstrap(screened, resolveFailure);
  }

  #joinOrBootstrap(replies: readonly ContactReply[], resolveFailure: string | null): void {
    const statuses = statusesOf(replies);
    for (const { members } of statuses) for (const m of members) this.#contacts.learn(m.peerURLs);
    if (statuses.length > 0) return this.#join(replies);
    if (resolveFailure !== null) return this.#retry(`discovery failed: ${resolveFailure}`);
    this.#backups.poll();
    const consent = this.#consent();
    if (typeof consent !== 'string') return this.#tryBootstrap(consent, replies);
    this.#retry(`cannot bootstrap, because ${consent}; ${findLeader(replies) as string}`);
  }

  #tryBootstrap(own: EmptyStatus, replies: readonly ContactReply[]): void {
    const initialMembers = this.#initialMembers ?? [];
    const members = collectEmptyMembers(own, initialMembers, replies);
    if (typeof members === 'string') return this.#retry(members);
    const coordinator = coordinatorOf(initialMembers);
    if (coordinator.id !== own.memberId) {
      const urls = coordinator.peerURLs.join();
      return this.#retry(`all initial members are empty; the member at ${urls} will bootstrap`);
    }
    if (this.#ports.clock.monotonicMs() - this.#completeMs < ANNOUNCEMENT_WAIT_MS) {
      return this.#retry('all initial members are empty; checking that no other member has data');
    }
    this.#backups.read(this.#whileRunning<void>(() => this.#confirm(own, members)));
  }

  #confirm(own: EmptyStatus, members: readonly InitialIncarnation[]): void {
    const restorePoint = this.#backups.result;
    if (restorePoint instanceof Error) return this.#retry(null);
    this.#query(true, (replies) => {
      const again = collectEmptyMembers(own, this.#initialMembers ?? [], replies);
      const isUnchanged = typeof again !== 'string' && isConfirmed(members, again);
      if (!isUnchanged || typeof this.#consent() === 'string') return this.#retry(null);
      this.#bootstrap({ clusterId: own.clusterId, members, restorePoint });
    });
  }

  #bootstrap(decision: BootstrapDecision): void {
    const incarnation = this.#incarnation;
    const { clusterId, members, restorePoint } = decision;
    const memberId = (entryIn(decision, incarnation) as InitialIncarnation).id;
    this.#record = { ...newJoinRecord(incarnation), decision };
    writeJoinRecord(this.#ports.store, this.#record);
    const identity = { clusterId, memberId, incarnation };
    this.#ports.probe.log('info', 'bootstrapping a new cluster', identityFields(identity));
    const known = members.map(({ id, peerURLs }) => ({ id, name: '', peerURLs }));
    const initialLog = newClusterLog(known);
    this.#finish({ type: 'start', identity, initialLog, known, restorePoint });
  }

  #join(replies: readonly ContactReply[]): void {
    // Every member must have been queried, so that none is running unnoticed.
    const queried = replies.flatMap(({ peerURLs }) => peerURLs);
    if (!this.#contacts.all.every((urls) => sharesUrl(urls, queried))) return this.#retry(null);
    const leader = findLeader(replies);
    if (typeof leader === 'string') return this.#retry(leader);
    const { name, peerURLs, unusable, rejoinsAfterRemoval = false } = this.#options;
    // With a successor at these URLs, the directory is a copy from before a replacement.
    const hasSuccessor = leader.members.some((member) => sharesUrl(member.peerURLs, peerURLs));
    if (
      unusable?.cause === 'removed' &&
      !hasSuccessor &&
      !rejoinsAfterRemoval &&
      !this.#hasRequestedAdmission
    ) {
      return this.#finish({ type: 'removed' });
    }
    const obstacle = checkMembers(leader, replies, { name, peerURLs });
    if (obstacle !== null) return this.#retry(obstacle);
    const predecessor = findPredecessor(leader.members, { name, peerURLs });
    if (predecessor !== null && typeof predecessor !== 'string') {
      this.#staysLearner = predecessor.isPermanentLearner;
      this.#isSuccessor = true;
    }
    this.#requestAdmission(leader);
  }

  #requestAdmission({ clusterId, memberId: leaderId, members }: MemberStatus): void {
    const { name, token, peerURLs, feature, unusable } = this.#options;
    const memberId = this.#incarnation;
    const own = {
      memberId,
      name,
      feature,
      staysLearner: this.#staysLearner,
      committed: unusable?.committed,
    };
    const request = { type: 'add', token, peerURLs, clusterId, ...own } as const;
    const urls = members.find(({ id }) => id === leaderId)?.peerURLs ?? [];
    this.#hasRequestedAdmission = true;
    this.#ports.transport.send(
      urls,
      request,
      CHANGE_TIMEOUT_MS,
      this.#whileRunning((reply) => {
        if (reply.type === 'added') return this.#added({ ...reply, clusterId }, members);
        if (reply.type === 'rejected') {
          return this.#finish({ type: 'failed', message: `cannot join: ${reply.reason}` });
        }
        if (reply.type !== 'id-used') {
          return this.#retry(`leader ${hexId(leaderId)}: ${describeReply(reply)}`);
        }
        this.#renewIncarnation();
        this.#retry(null);
      }),
    );
  }

  #added(
    { clusterId, memberId, promotes }: Omit<MemberIdentity, 'incarnation'> & { promotes: boolean },
    known: readonly KnownPeer[],
  ): void {
    const { store, probe } = this.#ports;
    const identity = { clusterId, memberId, incarnation: this.#incarnation };
    const start = this.#whileRunning<void>(() => {
      const role = { promotes, isSuccessor: this.#isSuccessor };
      writeJoinRecord(store, { ...newJoinRecord(identity.incarnation), ...role });
      probe.log('info', 'joining the cluster as a learner', identityFields(identity));
      this.#finish({ type: 'start', identity, initialLog: JOINING_LOG, known, restorePoint: null });
    });
    if (this.#options.unusable === null) start();
    else this.#ports.moveAside(start);
  }

  #retry(reason: string | null): void {
    if (reason !== null) this.#log.report(reason);
    this.#ports.later(
      this.#whileRunning<void>(() => this.#round()),
      RETRY_MS,
    );
  }

  #finish(outcome: JoinOutcome): void {
    const done = this.#done;
    this.#done = null;
    this.#hasFinished = true;
    done?.(outcome);
  }

  #whileRunning<T>(callback: (value: T) => void): (value: T) => void {
    return (value) => {
      if (this.#done !== null) callback(value);
    };
  }
}

function identityFields({ clusterId, memberId }: MemberIdentity): Record<string, string> {
  return { 'cluster-id': hexId(clusterId), 'local-member-id': hexId(memberId) };
}

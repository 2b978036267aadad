/** Establishes the facts that `decideStart` requests. It changes nothing, apart from opening the data. */
import { type DiskFailure, withCodeOf } from '@conclave/base';
import {
  type BackupFacts,
  type ConfiguredMembers,
  type ContactReply,
  type Contents,
  type DataFacts,
  FORCE_WAIT_MS,
  type JoinRecord,
  NO_RESPONSE,
  type Observations,
  type PeerReply,
  type RecoveryRequest,
  STATUS_TIMEOUT_MS,
  type StartFacts,
  type StartFlags,
  type Unknown,
  awaitsAnnouncements,
  decodeRecoveryRequest,
  isUnknown,
  readContents,
  readJoinRecord,
  reportsOf,
  runningCluster,
  statusesOf,
  withRequest,
} from '@conclave/recovery';
import { type StateSummary, readStateSummary } from '@conclave/statemachine';
import { Contacts } from '../join/contacts.js';
import { Namesake } from '../join/namesake.js';
import { resolveInitialMembers } from './initial-log.js';
import type { OpenedMember } from './open-member.js';
import { type Done, type StartupPorts, dataProblemOf } from './ports.js';
import { type Steps, attempt, parallel, perform } from './steps.js';

/** Limits the requests that a waiting member sends to the backup store. */
const BACKUP_REPEAT_MS = 5_000;
const PEER_TIMEOUT_MS = 5_000;
/** Every restart has this query, so a host that drops packets must not delay it for long. */
const TWIN_TIMEOUT_MS = 500;
/** Far more than a cluster has. */
const QUERIES_MAX = 100;
const READ_BYTES_MAX = 4 * 1024 * 1024;
const UNREADABLE: Unknown = { unknown: 'it is damaged, or a newer release wrote it' };

type Known = { -readonly [K in keyof Observations]?: Observations[K] };

export class Observer {
  readonly contacts: Contacts;
  readonly namesake: Namesake;
  data: DataFacts = { type: 'empty' };
  joinRecord: JoinRecord | null = null;
  /** The data, if establishing `contents` has opened it. */
  opened: OpenedMember | null = null;
  hasApplied = false;
  /** How often this member has responded to the coordinator's last round. */
  confirmations = 0;
  /** The last value of every fact, for the responses to peers. */
  readonly latest: Known = {};
  /** Includes the request of `conclavectl recover`, once that is adopted. */
  flags: StartFlags;
  readonly #ports: StartupPorts;
  readonly #isDryRun: boolean;
  readonly #onRegistered: () => void;
  readonly #startMs: number;
  readonly #startWallMs: number;
  /** The facts of the current round. */
  #known: Known = {};
  #forceRecord: string | null = null;
  #request: StartFacts['request'];
  #isListening = false;
  #listeningMs = Number.POSITIVE_INFINITY;
  #backupsDueMs = 0;
  readonly #recentPeers = new Map<string, { readonly reply: PeerReply; readonly atMs: number }>();

  constructor(flags: StartFlags, ports: StartupPorts, isDryRun: boolean, onRegistered: () => void) {
    const self = { name: flags.name, peerURLs: flags.advertisePeerURLs };
    this.contacts = new Contacts(self);
    this.namesake = new Namesake(self);
    this.flags = flags;
    this.#ports = ports;
    this.#isDryRun = isDryRun;
    this.#onRegistered = onRegistered;
    this.#startMs = this.#nowMs;
    this.#startWallMs = ports.clock.wallMs();
  }

  get facts(): StartFacts {
    const { data, joinRecord, hasApplied, contacts } = this;
    return {
      ...this.#known,
      flags: this.flags,
      listed: resolveInitialMembers(this.flags, this.#ports.deriveMemberId),
      data,
      joinRecord,
      hasApplied,
      forceRecord: this.#forceRecord,
      request: this.#request,
      wallMs: this.#startWallMs,
      elapsedMs: this.#nowMs - this.#startMs,
      listenedMs: this.#isDryRun ? Number.POSITIVE_INFINITY : this.#nowMs - this.#listeningMs,
      namedClusters: contacts.named,
      // A requested restore waits for the members that run, but not for those that have stopped.
      survivors: this.flags.request?.point ? [] : contacts.survivors,
      namesakeAbsentMs: this.namesake.absentMs,
    };
  }

  /** The data that the member is about to run on. */
  get contents(): Contents | undefined {
    const { data } = this;
    const { contents, remains } = this.#known;
    if (data.type !== 'member') return undefined;
    const unopened = this.#pending?.action === 'continue' && !isUnknown(remains);
    return data.mixed?.point?.contents ?? (unopened ? remains : contents);
  }

  *inspect(): Steps<void> {
    const data = yield* attempt<DataFacts>((done) => this.#ports.disk.inspect(done));
    this.data = data instanceof Error ? dataProblemOf(data) : data;
    const bytes = this.flags.request ? null : this.#ports.disk.request.read();
    this.#request = bytes ? (decodeRecoveryRequest(bytes) ?? UNREADABLE) : undefined;
    if (this.#pending?.action === 'continue') yield* this.#findSalvage();
    this.joinRecord = this.#hasRecords ? readJoinRecord(this.#ports.disk.joinRecord) : null;
  }

  /** For `conclavectl recover continue`, a directory holds a member as long as its state is readable. */
  *#findSalvage(): Steps<void> {
    const { data } = this;
    if (data.type !== 'unusable' && !(data.type === 'unavailable' && data.code === 'no-wal'))
      return;
    yield* this.observe('remains');
    const { remains } = this.#known;
    if (!isUnknown(remains) && remains?.salvage)
      this.data = { type: 'member', identity: remains.salvage.identity, mixed: null };
  }

  adopt(request: RecoveryRequest): void {
    this.flags = withRequest(this.flags, request);
    if (request.action !== 'rejoin') return;
    // The command may have found the cluster through the old data, which is no longer in place.
    for (const { peerURLs } of request.members) this.contacts.learn(peerURLs);
  }

  /** Discards the facts that can change while this process waits. */
  beginRound(): void {
    const { contents, remains, twins } = this.#known;
    this.#known = {
      ...(contents && { contents }),
      ...(remains && { remains }),
      ...(twins && { twins }),
    };
    this.#forceRecord = this.#hasRecords ? this.#ports.disk.forceRecord.read() : null;
  }

  *listen(): Steps<void> {
    if (this.#isListening || this.#isDryRun) return;
    this.#isListening = true;
    yield* perform((done) => this.#ports.listen(done));
    this.#listeningMs = this.#nowMs;
  }

  *observe(fact: keyof Observations): Steps<void> {
    const value = yield* this.#establish(fact);
    if (value === undefined) return;
    Object.assign(this.#known, { [fact]: value });
    Object.assign(this.latest, { [fact]: value });
  }

  get #pending(): RecoveryRequest | undefined {
    return isUnknown(this.#request) ? undefined : this.#request;
  }

  get #hasRecords(): boolean {
    return this.data.type !== 'unavailable' && this.data.type !== 'etcd';
  }

  get #nowMs(): number {
    return this.#ports.clock.monotonicMs();
  }

  /** Returns undefined if another fact has changed instead. */
  *#establish(fact: keyof Observations): Steps<Observations[keyof Observations] | undefined> {
    const ports = this.#ports;
    switch (fact) {
      case 'contents':
        return yield* this.#readContents();
      case 'remains':
        return yield* orUnknown<Contents>((done) => ports.disk.read(done));
      case 'twins':
        return yield* this.#query(this.#urls(true), TWIN_TIMEOUT_MS);
      case 'peers':
        return yield* this.#queryPeers();
      case 'configured':
        return yield* this.#resolve();
      case 'listedId': {
        const members = runningCluster(this.#known.peers ?? [])?.members ?? [];
        return (
          (yield* perform<{ id: bigint } | undefined>((done) => ports.findSelf(members, done)))
            ?.id ?? null
        );
      }
      case 'contacts':
        return yield* this.#queryContacts(false);
      case 'confirmation':
        this.#known.backups = this.latest.backups = yield* orUnknown<BackupFacts>((done) =>
          this.#readBackupsNow(done),
        );
        return yield* this.#queryContacts(!this.#isDryRun);
      case 'backups':
        return yield* this.#readBackups();
      case 'backupEnd':
        return yield* orUnknown<Observations['backupEnd']>((done) => ports.readBackupEnd(done));
    }
  }

  /** The data is opened only once, because loading a large state takes time. */
  *#readContents(): Steps<Contents | undefined> {
    const { disk } = this.#ports;
    const result = this.#isDryRun
      ? yield* attempt<Contents>((done) => disk.read(done))
      : yield* attempt<OpenedMember>((done) => disk.open(null, done, this.flags.skipEntry));
    if (result instanceof Error) return void (this.data = dataProblemOf(result));
    if (!('log' in result)) return result;
    const { engine, log, machine } = result;
    const state = yield* attempt<StateSummary>((done) =>
      readStateSummary(engine, (failure, summary) =>
        done(summary ?? new Error(`cannot load the state: ${failure}`)),
      ),
    );
    if (state instanceof Error) {
      const cause = yield* perform<DiskFailure | null>((done) =>
        log.close(() => engine.close(done)),
      );
      return void (this.data = dataProblemOf(withCodeOf(cause, state)));
    }
    this.opened = result;
    return readContents(state, (visit) => {
      for (let next = machine.appliedIndex + 1; next <= log.lastIndex;) {
        const entries = log.readSync(next, log.lastIndex + 1, READ_BYTES_MAX);
        entries.forEach(visit);
        next += entries.length;
      }
      return { ...log.hardState, damage: null };
    });
  }

  /** Returns the recorded peer URLs of this member, or those of the others. */
  #urls(own: boolean): string[] {
    const { data } = this;
    if (data.type !== 'member') return [];
    const selected = (this.contents?.members ?? []).filter(
      ({ id }) => (id === data.identity.memberId) === own,
    );
    return selected.flatMap(({ peerURLs }) => peerURLs);
  }

  #query(urls: readonly string[], timeoutMs: number): Steps<PeerReply[]> {
    return parallel(urls, (url, done) =>
      this.#ports.queryPeer(url, timeoutMs, (report) =>
        done({ url, report: unknownIfError(report) }),
      ),
    );
  }

  /**
   * A member with data listens first, so that two of them cannot miss each other. It also queries the
   * members that its peers list, and counts a peer that has only just exited.
   */
  *#queryPeers(): Steps<PeerReply[]> {
    const { data } = this;
    const { configured } = this.#known;
    const { name, initialCluster, advertisePeerURLs } = this.flags;
    if (this.#pending?.action === 'rejoin') {
      const others = this.#pending.members.flatMap(({ peerURLs }) => peerURLs);
      const replies = yield* this.#query(others, PEER_TIMEOUT_MS);
      // The quorum may depend on members that have joined since the command ran.
      const added = reportsOf(replies)
        .flatMap(({ members }) => members.flatMap(({ peerURLs }) => peerURLs))
        .filter((url) => !others.includes(url) && !advertisePeerURLs.includes(url));
      return [
        ...replies,
        ...(yield* this.#query([...new Set(added)].slice(0, QUERIES_MAX), PEER_TIMEOUT_MS)),
      ];
    }
    const listed = configured && !isUnknown(configured) ? configured.members : initialCluster;
    let urls = listed.flatMap((member) => (member.name === name ? [] : member.peerURLs));
    // The contacts may include running members that the configuration does not list.
    for (const { peerURLs, reply } of this.#known.contacts ?? []) {
      if (reply.type === 'unsupported' || (reply.type === 'member' && reply.isLeader))
        urls = [...new Set([...urls, ...peerURLs])];
    }
    // Behind proxies that hold connections, new members would wait for each other's timeouts.
    if (data.type === 'member' || (urls.length > 0 && !this.flags.onlyJoins)) yield* this.listen();
    if (data.type !== 'member') return yield* this.#query(urls, PEER_TIMEOUT_MS);
    const queried = new Set(advertisePeerURLs);
    const startMs = this.#nowMs;
    for (urls = [...this.#urls(false), ...urls]; urls.length > 0 && queried.size < QUERIES_MAX;) {
      const added = [...new Set(urls)].filter((url) => !queried.has(url));
      for (const url of added) queried.add(url);
      const reports = reportsOf(yield* this.#query(added, PEER_TIMEOUT_MS));
      const own = reports.filter(({ clusterId }) => clusterId === data.identity.clusterId);
      for (const report of own) {
        this.#recentPeers.set(report.url, {
          reply: { url: report.url, report },
          atMs: this.#nowMs,
        });
      }
      urls = own.flatMap(({ members }) => members.flatMap(({ peerURLs }) => peerURLs));
    }
    const recent = [...this.#recentPeers.values()].filter(
      ({ atMs }) => atMs >= startMs - 2 * FORCE_WAIT_MS,
    );
    return recent.map(({ reply }) => reply);
  }

  /** After a failure to resolve, the previous contacts still serve to find a cluster. */
  *#resolve(): Steps<Observations['configured']> {
    const ports = this.#ports;
    if (this.flags.autoJoin !== null) yield* this.listen();
    const { request, autoJoin, initialCluster } = this.flags;
    const own = { isRecorded: Boolean(this.joinRecord?.incarnation), record: this.#onRegistered };
    const found: ConfiguredMembers | Unknown =
      request?.action === 'rejoin' && autoJoin === null
        ? { members: initialCluster, isComplete: true }
        : yield* orUnknown<ConfiguredMembers>((done) => ports.resolve(done, own));
    const before = this.latest.configured;
    if (before === undefined || isUnknown(before) || !before.isComplete)
      this.#listeningMs = this.#nowMs;
    if (isUnknown(found)) return found;
    const members = found.members.map((m) => ({
      ...m,
      id: m.id ?? ports.deriveMemberId(m.peerURLs),
    }));
    const clusterId = ports.deriveClusterId(members.map(({ id }) => id));
    this.contacts.configure(found, clusterId);
    return { ...found, members, clusterId };
  }

  /** Repeats a round whose replies may be older than a decision that this member has confirmed since. */
  *#queryContacts(confirms: boolean): Steps<ContactReply[] | undefined> {
    const { joinToken: token, name, advertisePeerURLs } = this.flags;
    const { configured } = this.#known;
    const listed = configured && !isUnknown(configured) ? configured.members : [];
    // A decision has the listed URLs, which may spell the same addresses differently.
    const aliases = this.flags.autoJoin
      ? []
      : (listed.find((m) => m.name === name)?.peerURLs ?? []);
    const peerURLs = [...new Set([...advertisePeerURLs, ...aliases])];
    if (this.contacts.all.length > 0 || awaitsAnnouncements(this.flags)) yield* this.listen();
    const request = { type: 'status', token, peerURLs, confirms } as const;
    const { confirmations } = this;
    const replies = yield* parallel<readonly string[], ContactReply>(
      this.contacts.all,
      (urls, done) =>
        this.#ports.transport.send(urls, request, STATUS_TIMEOUT_MS, (reply) =>
          done({ peerURLs: urls, reply }),
        ),
    );
    if (confirms) return replies;
    if (confirmations !== this.confirmations) return undefined;
    this.contacts.update(replies);
    const named = statusesOf(replies).filter((one) => this.contacts.named.includes(one.clusterId));
    this.namesake.update(named, this.#nowMs);
    return replies;
  }

  /** With `--auto-join`, an unresponsive store must not keep the member from finding a running cluster. */
  *#readBackups(): Steps<Observations['backups']> {
    const read = (done: Done<BackupFacts>): void => this.#readBackupsNow(done);
    if (this.#isDryRun || this.flags.force) return yield* orUnknown(read);
    const record = (result: BackupFacts | Error): void => {
      this.latest.backups = unknownIfError(result);
      this.#backupsDueMs = this.#nowMs + BACKUP_REPEAT_MS;
    };
    if (this.#nowMs >= this.#backupsDueMs) {
      this.#backupsDueMs = Number.POSITIVE_INFINITY;
      if (this.flags.autoJoin === null) record(yield* attempt(read));
      else read(record);
    }
    return this.latest.backups ?? NO_RESPONSE;
  }

  /** A requested restore has its point in the data directory, so it needs no backup store. */
  #readBackupsNow(done: Done<BackupFacts>): void {
    const point = this.flags.request?.point;
    if (point) done({ isBackupUsed: false, point: point.value });
    else this.#ports.readBackups(done);
  }
}

function unknownIfError<T>(result: T | Error): T | Unknown {
  return result instanceof Error ? { unknown: result.message } : result;
}

function* orUnknown<T>(start: (done: Done<T>) => void): Steps<T | Unknown> {
  return unknownIfError(yield* attempt(start));
}

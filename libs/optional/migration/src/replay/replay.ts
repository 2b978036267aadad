/**
 * Replays the committed WAL entries that etcd's database does not contain yet, with the outcome that they
 * had in etcd. Every rejected entry is reported, and an entry with an uncertain outcome stops the replay.
 *
 * Membership changes are not replayed, and v2 requests are handled in `v2-keys.ts`.
 */
import {
  type AuthStore,
  type Caller,
  ROOT,
  type RoleRecord,
  type UserRecord,
} from '@conclave/auth';
import {
  type Engine,
  type Index,
  NO_PROBE,
  type Revision,
  assert,
  compareBytes,
  decodeUtf8,
  equalBytes,
} from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import {
  type ApplyErrorCode,
  type Command,
  StateMachine,
  decodeCommand,
  forgetOldCluster,
  operationOf,
  restoredRows,
} from '@conclave/statemachine';
import type { EtcdDatabase } from '@conclave/storage';
import { V2Keys } from '@conclave/v2-service';
import {
  AlarmMember,
  type AuthRoleGrantPermissionRequest,
  DecodeError,
  EntryType,
  LeaseCheckpointRequest,
  RequestField,
  RequestHeader,
  decodeInternalRaftRequest,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import type { EtcdDirectory } from '../etcd-files/data-directory.js';
import {
  type EtcdRelease,
  type InstalledEtcd,
  formatRelease,
  isSameMinor,
  parseRelease,
} from '../etcd-files/etcd-release.js';
import { EtcdEntryType, isV2, withHashedPassword } from '../etcd-files/logged-request.js';
import { writeOps, writeRows } from '../restore/state-rows.js';
import {
  type Outcome,
  SourceModel,
  describeCode,
  rangeDisagreement,
  uncertain,
} from './source-model.js';
import { versionSetBy } from './v2-keys.js';

/** Requests that change no keys, leases, users or roles. */
const SKIPPED_FIELDS: ReadonlySet<number> = new Set([
  RequestField.RANGE,
  RequestField.AUTHENTICATE,
  RequestField.AUTH_STATUS,
  RequestField.AUTH_USER_GET,
  RequestField.AUTH_USER_LIST,
  RequestField.AUTH_ROLE_GET,
  RequestField.AUTH_ROLE_LIST,
  RequestField.CLUSTER_MEMBER_ATTR_SET,
  RequestField.DOWNGRADE_INFO_SET,
  RequestField.DOWNGRADE_VERSION_TEST,
]);

/** Errors that follow from the data alone and that every etcd release returns for the same request. */
const COMMON_ERRORS: ReadonlySet<ApplyErrorCode> = new Set([
  'compacted',
  'future-revision',
  'key-not-found',
  'lease-not-found',
  'lease-exists',
  'lease-ttl-too-large',
  'root-user-missing',
  'root-role-missing',
  'user-exists',
  'user-empty',
  'user-not-found',
  'role-exists',
  'role-empty',
  'role-not-found',
  'role-not-granted',
  'permission-not-given',
  'permission-not-granted',
  'bad-auth-management',
]);

export interface ReplayOptions {
  /** The release that wrote the directory, if the operator specified it. */
  readonly release: EtcdRelease | null;
  /** Called at most once, and only if `release` is null and an outcome depends on the patch release. */
  readonly findInstalled: () => InstalledEtcd | null;
}

export interface ReplayResult {
  readonly revision: Revision;
  /** Lines for the operator: assumptions that were made, and the rejected entries by reason. */
  readonly notices: readonly string[];
}

/** `engine` holds the contents of `database`. Throws an Error for the operator. */
export async function replay(
  engine: Engine,
  directory: EtcdDirectory,
  database: EtcdDatabase,
  feature: number,
  options: ReplayOptions,
): Promise<ReplayResult> {
  const machine = await ReplayMachine.load(engine, feature);
  const version = await database.value(EtcdBucket.cluster, 'clusterVersion');
  const model = new SourceModel({
    auth: machine.auth,
    keysOf: machine.keysOf,
    alarms: await readAlarms(database),
    clusterVersion: version === null ? null : parseRelease(decodeUtf8(version)),
    isSingleMember: directory.isSingleMember,
  });
  const replayer = new Replayer(machine, model, options);
  for (let index = directory.applied + 1; index <= directory.committed; index++) {
    const { type, data } = directory.wal.entry(index);
    if (type !== EtcdEntryType.NORMAL || data.length === 0) continue;
    try {
      await replayer.replayEntry(index, data);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      throw uncertainEntry(`${index}`, `it cannot be decoded (${error.message})`, false);
    }
  }
  checkRelease(options.release, model.clusterVersion);
  return { revision: await machine.finish(), notices: replayer.notices };
}

class Replayer {
  readonly #machine: ReplayMachine;
  readonly #model: SourceModel;
  readonly #options: ReplayOptions;
  /** Undefined until it is needed. */
  #installed: InstalledEtcd | null | undefined;
  readonly #assumptions: string[] = [];
  readonly #rejected = new Map<string, { readonly first: Index; count: number }>();

  constructor(machine: ReplayMachine, model: SourceModel, options: ReplayOptions) {
    this.#machine = machine;
    this.#model = model;
    this.#options = options;
    if (options.release !== null) model.setRelease(options.release);
  }

  get notices(): readonly string[] {
    const rejections = [...this.#rejected].map(([reason, { first, count }]) => {
      const entries = count === 1 ? `entry ${first}` : `${count} entries, from entry ${first}`;
      return `skipped WAL requests that etcd rejected or had already stored: ${reason} (${entries})`;
    });
    return [...this.#assumptions, ...rejections];
  }

  async replayEntry(index: Index, data: Uint8Array): Promise<void> {
    const model = this.#model;
    if (isV2(data)) return model.setClusterVersion(parseRelease(versionSetBy(data) ?? ''));
    const { header, field, body: logged } = decodeInternalRaftRequest(data);
    if (SKIPPED_FIELDS.has(field)) return;
    const body = await withHashedPassword(field, logged, model.clusterVersion);
    const command = decodeCommand(field, body);
    if (command.type === 'alarm') return model.applyAlarm(command.request);
    if (command.type === 'cluster-version') {
      return model.setClusterVersion(parseRelease(command.request.ver));
    }
    const caller = { username: header.username, revision: header.authRevision };
    let outcome = this.#decide(index, command, field, caller);
    if (outcome.type === 'accepted') outcome = await this.#apply(command, field, body);
    if (outcome.type === 'uncertain') {
      const user = caller.username === '' ? '' : ` by user ${JSON.stringify(caller.username)}`;
      const canSpecify = outcome.dependsOnPatch && this.#options.release === null;
      checkRelease(this.#options.release, model.clusterVersion);
      throw uncertainEntry(`${index} (${operationOf(field)}${user})`, outcome.reason, canSpecify);
    }
    if (outcome.type === 'rejected') {
      const reason = `${operationOf(field)}, ${describeCode(outcome.code)}`;
      const tally = this.#rejected.get(reason) ?? { first: index, count: 0 };
      tally.count++;
      this.#rejected.set(reason, tally);
    }
  }

  #decide(index: Index, command: Command, field: number, caller: Caller): Outcome {
    if (command.type === 'unknown' || field >= RequestField.SESSION_OPEN) {
      return uncertain(`its request type (field ${field}) is not known`, false);
    }
    const model = this.#model;
    const outcome = model.outcome(command, caller);
    if (outcome.type !== 'uncertain' || !outcome.dependsOnPatch) return outcome;
    if (this.#options.release !== null || this.#installed !== undefined) return outcome;
    this.#installed = this.#options.findInstalled();
    if (this.#installed === null || model.clusterVersion === null) return outcome;
    const { file, release } = this.#installed;
    model.setRelease(release);
    this.#assumptions.push(
      `the outcome of WAL entry ${index} depends on the etcd release; assumed ${formatRelease(release)}, ` +
        `the version of ${file}. If another release wrote the directory, migrate again with --etcd-version`,
    );
    return model.outcome(command, caller);
  }

  async #apply(command: Command, field: number, body: Uint8Array): Promise<Outcome> {
    const code = await this.#machine.apply(command, field, body);
    if (code === null) {
      if (command.type === 'auth') this.#model.authChanged();
      return { type: 'accepted' };
    }
    if (!COMMON_ERRORS.has(code)) {
      return uncertain(`Conclave rejects it (${describeCode(code)}), but etcd may not have`, false);
    }
    const isRangeError = field === RequestField.TXN && /^(compacted|future-revision)$/.test(code);
    if (isRangeError && this.#model.membersMayDisagreeOnRanges) return rangeDisagreement(code);
    return { type: 'rejected', code };
  }
}

async function readAlarms(database: EtcdDatabase): Promise<readonly AlarmMember[]> {
  const alarms: AlarmMember[] = [];
  for await (const rows of database.rows(EtcdBucket.alarm)) {
    alarms.push(...rows.map(({ key }) => AlarmMember.decode(key)));
  }
  return alarms;
}

function checkRelease(release: EtcdRelease | null, clusterVersion: EtcdRelease | null): void {
  if (release === null || clusterVersion === null || isSameMinor(release, clusterVersion)) return;
  const { major, minor } = clusterVersion;
  throw new Error(
    `--etcd-version is ${formatRelease(release)}, but the WAL was written by an etcd ${major}.${minor} ` +
      'cluster: correct the flag or omit it',
  );
}

function uncertainEntry(entry: string, reason: string, canSpecifyRelease: boolean): Error {
  const start = canSpecifyRelease
    ? 'Specify the release that wrote the directory with --etcd-version X.Y.Z, or start'
    : 'Start';
  return new Error(
    `cannot determine whether etcd applied WAL entry ${entry}: ${reason}. Nothing was migrated. ${start} ` +
      'etcd on the directory, run `etcdctl snapshot save`, and restore that file with ' +
      '`conclavectl snapshot restore`',
  );
}

// A member's state machine, used to apply the requests that etcd accepted. Requests run as root and no
// alarm is ever raised, so Conclave's own permission rules cannot reject one.

const BATCH_BYTES = 4 * 1024 * 1024;
const BATCH_ENTRIES = 1_000;
const TERM = 1;
const NO_MEMBERS = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
} as const;

export class ReplayMachine {
  readonly #engine: Engine;
  readonly #machine: StateMachine;

  private constructor(engine: Engine, machine: StateMachine) {
    this.#engine = engine;
    this.#machine = machine;
  }

  static async load(engine: Engine, feature: number): Promise<ReplayMachine> {
    const start = { index: 0, term: 0, confState: NO_MEMBERS, feature, members: [] };
    await writeRows(engine, restoredRows(start));
    return new Promise((resolve, reject) => {
      const failed = (text: string): void => reject(new Error(text));
      const scheduler = { yieldTo: (task: () => void) => void setImmediate(task) };
      const ports = { engine, scheduler, probe: NO_PROBE, failed, v2: new V2Keys() };
      const machine = new StateMachine({ store: {} }, ports);
      machine.load((failure) => {
        if (failure === null) resolve(new ReplayMachine(engine, machine));
        else failed(`cannot load the data from etcd's database: ${failure}`);
      });
    });
  }

  get auth(): AuthStore {
    return this.#machine.auth;
  }

  readonly keysOf = (lease: bigint): Iterable<string> => this.#machine.leases.attached(lease);

  /** `command` is the decoded form of `field` and `body`. Returns the error, or null on success. */
  async apply(command: Command, field: number, body: Uint8Array): Promise<ApplyErrorCode | null> {
    const machine = this.#machine;
    if (command.type === 'auth' && command.change.type === 'role-grant-permission') {
      const code = grantPermission(machine.auth, command.change.request);
      // The machine writes changed rows only after an entry.
      await this.#applyData(new Uint8Array(0));
      return code;
    }
    // A member ignores a checkpoint without the current term, which etcd does not record.
    const request =
      command.type === 'lease-checkpoint'
        ? LeaseCheckpointRequest.encode({
            ...command.request,
            term: TERM,
            index: machine.appliedIndex + 1,
          })
        : body;
    const header = RequestHeader.create({ username: ROOT, authRevision: machine.auth.revision });
    return this.#applyData(encodeInternalRaftRequest(header, field, request));
  }

  /** Writes the remaining rows and returns the revision. */
  async finish(): Promise<Revision> {
    await this.#flush();
    await writeOps(this.#engine, forgetOldCluster());
    return this.#machine.store.revision;
  }

  async #applyData(data: Uint8Array): Promise<ApplyErrorCode | null> {
    const machine = this.#machine;
    const entry = { index: machine.appliedIndex + 1, term: TERM, type: EntryType.NORMAL, data };
    await new Promise<void>((resolve) => {
      const prefetch = (): void => void (machine.prefetch(entry, prefetch) && resolve());
      prefetch();
    });
    const { result } = machine.apply(entry, 0);
    if (machine.overlayBytes > BATCH_BYTES || entry.index % BATCH_ENTRIES === 0)
      await this.#flush();
    return result.ok ? null : result.code;
  }

  async #flush(): Promise<void> {
    const { ops } = this.#machine.takeBatch();
    if (ops.length === 0) return;
    await writeOps(this.#engine, ops);
    this.#machine.batchDone();
  }
}

/**
 * Grants a permission as etcd does. Unlike a member, it stores an empty range, and it replaces a permission
 * only if that is the first one with the same key; otherwise the role keeps both.
 */
function grantPermission(
  auth: AuthStore,
  { name, perm }: AuthRoleGrantPermissionRequest,
): ApplyErrorCode | null {
  if (perm === null) return 'permission-not-given';
  const role = auth.role(name);
  if (role === null) return 'role-not-found';
  const first = role.permissions.find(({ key }) => equalBytes(key, perm.key));
  const permissions =
    first !== undefined && equalBytes(first.rangeEnd, perm.rangeEnd)
      ? role.permissions.map((held) => (held === first ? perm : held))
      : [...role.permissions, perm].sort((a, b) => compareBytes(a.key, b.key));
  const failure = auth.replace({
    enabled: auth.enabled,
    revision: auth.revision + 1,
    users: auth.userNames.map((user) => auth.user(user) as UserRecord),
    roles: auth.roleNames.map((other) =>
      other === name ? { name, permissions } : (auth.role(other) as RoleRecord),
    ),
  });
  assert(failure === null, 'granting a permission keeps users and roles consistent');
  return null;
}

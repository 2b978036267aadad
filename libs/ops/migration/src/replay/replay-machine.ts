/**
 * A member's state machine, used to apply the requests that etcd accepted. Requests run as root and no
 * alarm is ever raised, so Conclave's own permission rules cannot reject one.
 */
import { type AuthStore, ROOT, type RoleRecord, type UserRecord } from '@conclave/auth';
import {
  type Engine,
  NO_PROBE,
  type Revision,
  assert,
  compareBytes,
  equalBytes,
} from '@conclave/base';
import {
  type ApplyErrorCode,
  type Command,
  StateMachine,
  forgetOldCluster,
  restoredRows,
} from '@conclave/statemachine';
import {
  type AuthRoleGrantPermissionRequest,
  EntryType,
  LeaseCheckpointRequest,
  RequestHeader,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import { writeOps, writeRows } from '../restore/engine-writes.js';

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
      const ports = { engine, scheduler, probe: NO_PROBE, failed };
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

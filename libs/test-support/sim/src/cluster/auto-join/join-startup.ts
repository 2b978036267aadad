/** Starts a member that has `--auto-join` with the production start-up, and reports it to the checker. */
import type { Probe } from '@conclave/base';
import type { AutoJoinHostPorts } from '@conclave/admission';
import type { StartedMember, StartupDisk } from '@conclave/member';
import {
  type BootstrapFlags,
  type JoinHandler,
  type JoinStore,
  type UnusableData,
  damageOf,
  markUnusable,
} from '@conclave/recovery';
import { memoryStartupDisk } from '@conclave/testkit';
import { failLiveness } from '../../failure.js';
import type { Coverage } from '../../coverage.js';
import type { Host } from '../processes/host.js';
import type { MemberDisk } from '../processes/member-disk.js';
import { type JoinContext, TOKEN, newStartup } from './join-context.js';
import { joinTransport } from './join-transport.js';

export interface JoiningMachine {
  readonly host: Host;
  readonly disk: MemberDisk;
  readonly flags: BootstrapFlags;
  readonly probe: Probe;
  readonly coverage: Coverage;
  readonly open: StartupDisk['open'];
  run(member: StartedMember): void;
  failed(message: string): void;
  restart(): void;
}

export class JoinStartup {
  readonly ports: AutoJoinHostPorts;
  /** The member that the disk belongs to, or null if it is empty. */
  owner: bigint | null = null;
  /** The join record as it was before the current data was created. */
  recordWhileEmpty: Uint8Array | null = null;
  /** Serves join requests until the member listens. */
  handler: JoinHandler | null = null;
  /** A removal is not recorded on disk, so only the next start sees it. */
  #removal: UnusableData | null = null;
  readonly #context: JoinContext;
  readonly #machine: JoiningMachine;

  constructor(context: JoinContext, machine: JoiningMachine) {
    this.#context = context;
    this.#machine = machine;
    const { disk, host } = machine;
    const store: JoinStore = {
      read: () => disk.joinRecord,
      write: (bytes) => {
        disk.joinRecord = bytes;
        if (this.owner === null && this.recordWhileEmpty === null) this.recordWhileEmpty = bytes;
      },
    };
    this.ports = { token: TOKEN, transport: joinTransport(context, host), store };
  }

  /** Whether the disk has a member's data, which no fault has changed. */
  get isIntact(): boolean {
    return this.owner !== null && !this.#context.checker.isDamaged(this.owner);
  }

  /** Records that a fault has changed the disk, which now belongs to `owner`. */
  damaged(owner: bigint | null): void {
    if (this.owner !== null) this.#context.checker.damaged(this.owner);
    this.owner = owner;
    this.recordWhileEmpty = null;
    this.#removal = null;
  }

  start(): void {
    const { host, flags, probe, disk, coverage } = this.#machine;
    const files = memoryStartupDisk(() => disk.home, host.scheduler, {
      joinRecord: this.ports.store,
      open: (bootstrap, done) => this.#open(bootstrap, done),
      moveAside: (_cause, done) => {
        coverage.count('data moved aside');
        disk.wipe();
        this.damaged(null);
        host.after(5, () => done());
      },
    });
    const startup = newStartup(this.#context, { host, flags, probe, disk: files });
    const removal = this.#removal;
    this.#removal = null;
    this.handler = (request, respond) => startup.handle(request, respond);
    startup.start(removal, (result) => {
      if (!(result instanceof Error)) return this.#machine.run(result);
      if (result.message.startsWith('cannot join'))
        failLiveness('C10', `${host.name}: ${result.message}`);
      if (!('code' in result) || result.code !== 'removed')
        return this.#machine.failed(result.message);
      // An old copy without a successor looks like a deliberate removal, so an operator deletes it.
      coverage.count('stayed out after a removal');
      disk.wipe();
      this.damaged(null);
      this.#machine.restart();
    });
  }

  /** Marks the data as unusable, and restarts the process. */
  abandon(unusable: UnusableData): void {
    this.#abandoning(unusable);
    if (unusable.cause === 'removed') this.#removal = unusable;
    else markUnusable(this.ports.store, unusable);
    this.#machine.restart();
  }

  #abandoning({ cause }: UnusableData): void {
    const { host, coverage } = this.#machine;
    this.#context.checker.abandoning(host.name, this.owner ?? 0n, cause);
    coverage.count(`data abandoned as ${cause}`);
  }

  #open(...[bootstrap, done]: Parameters<StartupDisk['open']>): void {
    const { host, coverage } = this.#machine;
    if (bootstrap !== null) {
      const isBootstrap = bootstrap.initialLog.entries.length > 0;
      this.#context.checker.creating(host.name, bootstrap.identity, isBootstrap);
      coverage.count(isBootstrap ? 'bootstrapped automatically' : 'joined automatically');
      this.owner = bootstrap.identity.memberId;
    }
    this.#machine.open(bootstrap, (result) => {
      const damage = result instanceof Error ? damageOf(result) : null;
      if (damage !== null) this.#abandoning(damage);
      done(result);
    });
  }
}

/**
 * An operator who upgrades a cluster from the previous release, rolls members back, and holds or
 * finalizes the upgrade. Members also change their release whenever a fault restarts them.
 *
 * It checks that the previous release is rejected only after finalization (I35), and that automatic
 * finalization neither comes early nor overrides a hold (I36).
 */
import type { Random } from '@conclave/base';
import { FEATURE_SUPPORTED as OLD } from '@conclave/statemachine';
import type { Coverage } from '../coverage.js';
import { failSafety } from '../failure.js';
import { SimMember } from './processes/member.js';
import type { VirtualTime } from './virtual-time.js';
import type { SimClient } from './workload/client.js';
import { Method } from './workload/requests.js';

interface UpgradeContext {
  readonly time: VirtualTime;
  readonly coverage: Coverage;
  readonly members: readonly SimMember[];
  readonly isEnding: boolean;
  newClient(name: string, accepts: (endpoint: unknown) => boolean): SimClient;
}

/** A future release, whose number enables nothing. */
export const NEW = OLD + 1;
/** A clock may run this much faster than true time. */
const DRIFT = 1.1;
const NO_BYTES = new Uint8Array(0);

export class SimUpgrade {
  readonly #cluster: UpgradeContext;
  readonly #random: Random;
  readonly #delayMs: number;
  /** The feature number that each member's latest process supports. */
  readonly #supported = new Map<SimMember, number>();
  /** When each member first started with the new release, since it last served with the old one. */
  readonly #upgradedMs = new Map<SimMember, number>();
  /** The processes that knew of an acknowledged hold. */
  readonly #holders = new Set<string>();
  #hasOldServed = false;
  #isRequested = false;
  #isFinalized = false;
  #refusal: string | null = null;

  /** `delayMs` is the members' `--auto-finalize-after`. */
  constructor(cluster: UpgradeContext, delayMs: number, random: Random) {
    this.#cluster = cluster;
    this.#delayMs = delayMs;
    this.#random = random;
  }

  /** Call this once the members exist. */
  start(): void {
    const client = this.#cluster.newClient('upgrader', (endpoint) => {
      return endpoint instanceof SimMember && this.#supported.get(endpoint) === NEW;
    });
    this.#act(client);
  }

  /** Chooses the release of a process that is starting. */
  featureSupported(member: SimMember): number {
    const isFirst = !this.#hasOldServed && !this.#cluster.isEnding;
    const isDowngrade = !this.#cluster.isEnding && this.#random.chance(0.15);
    const feature = isFirst || isDowngrade ? OLD : NEW;
    if (feature < (this.#supported.get(member) ?? 0)) this.#cluster.coverage.count('downgrade');
    this.#supported.set(member, feature);
    if (feature === NEW && !this.#upgradedMs.has(member)) {
      this.#upgradedMs.set(member, this.#cluster.time.nowMs);
    }
    return feature;
  }

  serving(member: SimMember): void {
    if (this.#supported.get(member) === NEW) return;
    this.#hasOldServed = true;
    this.#upgradedMs.delete(member);
  }

  /** Returns true if `message` rejects the member's release. The member then starts again. */
  refused(member: SimMember, message: string): boolean {
    if (this.#supported.get(member) === NEW || !message.includes('feature number')) return false;
    this.#refusal = `${member.host.name}: ${message}`;
    this.#cluster.coverage.count('old release refused');
    this.#restart(member, 0);
    return true;
  }

  /** Call this when a member has applied an entry, with its feature number and its members. */
  applied(feature: number, members: readonly { readonly id: bigint }[]): void {
    if (this.#isFinalized || feature < NEW) return;
    this.#isFinalized = true;
    const { coverage, time } = this.#cluster;
    const all = this.#cluster.members.filter((one) => members.some(({ id }) => id === one.id));
    if (!this.#cluster.isEnding && this.#random.chance(0.5)) {
      this.#restart(this.#random.pick(all), this.#random.below(5));
    }
    if (this.#isRequested || !this.#hasOldServed) return;
    coverage.count('finalized automatically');
    for (const member of all) {
      const { name } = member.host;
      if (this.#holders.has(member.serverProcess)) {
        failSafety('I36', `the upgrade was finalized although ${name} knew of a hold`);
      }
      const runMs = time.nowMs - (this.#upgradedMs.get(member) ?? time.nowMs);
      if (runMs * DRIFT < this.#delayMs) {
        failSafety('I36', `the upgrade was finalized ${runMs} ms after ${name} was upgraded`);
      }
    }
  }

  /** Returns an error if the old release was rejected, but the upgrade was never finalized. */
  get earlyRefusal(): string | null {
    return this.#isFinalized ? null : this.#refusal;
  }

  #act(client: SimClient): void {
    const random = this.#random;
    this.#cluster.time.after(100 + random.below(900), () => {
      if (this.#cluster.isEnding) return;
      const running = this.#cluster.members.filter(({ host }) => host.isUp);
      const old = running.filter((member) => this.#supported.get(member) === OLD);
      const dice = random.below(20);
      if (dice === 0) this.#hold(client);
      else if (dice === 1 && old.length === 0) this.#finalize(client);
      else if (dice < 4 && running.length > 0) this.#restart(random.pick(running), 0);
      else if (old.length > 0 && this.#hasOldServed) this.#restart(random.pick(old), 0);
      this.#act(client);
    });
  }

  #hold(client: SimClient): void {
    this.#send(client, 'hold', Method.UPGRADE_HOLD, () => {
      if (this.#isFinalized && !this.#isRequested) {
        failSafety('I36', 'a hold was acknowledged after automatic finalization');
      }
      for (const { machine, serverProcess } of this.#cluster.members) {
        if (machine?.upgrade.isHeld === true) this.#holders.add(serverProcess);
      }
    });
  }

  #finalize(client: SimClient): void {
    this.#isRequested = true;
    this.#send(client, 'finalize', Method.UPGRADE_FINALIZE, () => {
      if (!this.#isFinalized) failSafety('I35', 'finalization was acknowledged, but not applied');
    });
    this.#restart(this.#random.pick(this.#cluster.members), this.#random.below(30));
  }

  #send(client: SimClient, label: string, method: string, acknowledged: () => void): void {
    client.connect(() => {
      client.unary(label, method, NO_BYTES, 3_000, (outcome) => {
        if (outcome.type === 'ok') acknowledged();
        else client.disconnect();
      });
    });
  }

  #restart(member: SimMember, delayMs: number): void {
    const { time } = this.#cluster;
    const { generation } = member.host;
    time.after(delayMs, () => {
      if (!member.host.isUp || member.host.generation !== generation) return;
      member.crash(this.#random.chance(0.3));
      time.after(20 + this.#random.below(200), () => member.start());
    });
  }
}

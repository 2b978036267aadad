/**
 * The progress of an upgrade that is not finalized: whether an operator has held it, and how long each
 * member has run the new release (ADR 7).
 *
 * Members send their reports in `FeatureSet` entries with the number 0. Stored states may lack the row
 * although their log had reports, so it can differ between members. It therefore never affects the
 * result of an entry and is not part of the state hash. It only determines when a leader proposes.
 *
 * Every report repeats the hold, and the start of any member invalidates all reports, so a leader
 * learns of a hold before it can finalize.
 */
import type { EngineOp, EngineRow } from '@conclave/base';
import { type UpgradeReport, UpgradeRow } from '@conclave/wire';
import { MetaKey } from './persistence/rows.js';

interface MemberSupport {
  readonly id: bigint;
  /** 0 until the member's first start. */
  readonly incarnation: bigint;
  readonly feature: number;
}

export type UpgradeView = Pick<
  UpgradeProgress,
  'target' | 'isPending' | 'isHeld' | 'remainingMs' | 'isDue' | 'reportOf' | 'isCurrent'
>;

export interface UpgradeProgressPorts {
  readonly featureSupported: number;
  /** The cluster's feature number. */
  feature(): number;
  members(): readonly MemberSupport[];
}

export class UpgradeProgress {
  readonly #ports: UpgradeProgressPorts;
  /** True once a hold, a report or an older release has been seen. The row exists while it is true. */
  #hasBegun = false;
  /** The feature number that is held. It outlasts a snapshot, whose sender may not know of the hold. */
  #heldFeature = 0;
  readonly #reports = new Map<bigint, UpgradeReport>();
  /** The members that have reported since the last start of any member. Not stored. */
  readonly #current = new Set<bigint>();
  #dirty = false;

  constructor(ports: UpgradeProgressPorts) {
    this.#ports = ports;
  }

  /** The highest feature number that any member supports. */
  get target(): number {
    const { featureSupported, members } = this.#ports;
    return members().reduce((most, { feature }) => Math.max(most, feature), featureSupported);
  }

  /** False for a new cluster, which has no number yet but no release to return to either. */
  get isPending(): boolean {
    const feature = this.#ports.feature();
    return feature < this.target && (feature > 0 || this.#hasBegun);
  }

  get isHeld(): boolean {
    return this.#heldFeature > this.#ports.feature();
  }

  /** The time until automatic finalization, as last reported. Infinity if it is not scheduled. */
  get remainingMs(): number {
    if (this.isHeld || !this.isPending) return Number.POSITIVE_INFINITY;
    return this.#ports.members().reduce((most, { id }) => {
      const report = this.#reports.get(id);
      const delayMs = report?.delayMs || Number.POSITIVE_INFINITY;
      return Math.max(most, delayMs - (report?.runMs ?? 0));
    }, 0);
  }

  /** Whether a leader may finalize the upgrade without an operator. */
  get isDue(): boolean {
    return this.remainingMs === 0 && this.#ports.members().every(({ id }) => this.#current.has(id));
  }

  reportOf(id: bigint): UpgradeReport | null {
    return this.#reports.get(id) ?? null;
  }

  isCurrent(id: bigint): boolean {
    return this.#current.has(id);
  }

  /** Records that a member has started with a build that supports `feature`. */
  memberStarted(before: MemberSupport, feature: number): void {
    const { featureSupported } = this.#ports;
    const oldest = before.incarnation === 0n ? feature : Math.min(before.feature, feature);
    if (oldest < featureSupported) this.#hasBegun = true;
    if (feature !== before.feature) this.#reports.delete(before.id);
    this.#current.clear();
    this.#dirty ||= this.#hasBegun;
  }

  record(report: UpgradeReport): void {
    if (report.feature <= this.#ports.feature()) return;
    this.#hasBegun = true;
    if (report.held) this.#heldFeature = Math.max(this.#heldFeature, report.feature);
    this.#reports.set(report.memberID, report);
    this.#current.add(report.memberID);
    const ids = new Set(this.#ports.members().map(({ id }) => id));
    for (const id of this.#reports.keys()) {
      if (ids.has(id)) continue;
      this.#reports.delete(id);
      this.#current.delete(id);
    }
    this.#dirty = true;
  }

  /** Call this after the cluster's feature number has increased. */
  featureRaised(): void {
    if (this.isHeld) return;
    this.reset();
    this.#dirty = true;
  }

  /** Throws DecodeError. */
  restore({ value }: EngineRow): null {
    const { heldFeature, reports } = UpgradeRow.decode(value);
    this.#hasBegun = true;
    this.#heldFeature = Math.max(this.#heldFeature, heldFeature);
    for (const report of reports) this.#reports.set(report.memberID, report);
    return null;
  }

  reset(): void {
    this.#hasBegun = false;
    this.#reports.clear();
    this.#current.clear();
    this.#dirty = false;
  }

  takeOps(ops: EngineOp[]): void {
    if (!this.#dirty) return;
    this.#dirty = false;
    const key = MetaKey.UPGRADE;
    const reports = [...this.#reports.values()];
    const value = UpgradeRow.encode({ heldFeature: this.#heldFeature, reports });
    ops.push(this.#hasBegun ? { type: 'put', key, value } : { type: 'delete', key });
  }
}

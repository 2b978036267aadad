/**
 * The archive of a simulated cluster, and its checks. Every uploaded entry must be committed, and
 * replaying it must give the cluster's result (I40). Entries may be missing only in a recorded range,
 * and a member may record one only after a snapshot has replaced its log (I41).
 */
import {
  type TimelineCatalog,
  buildCatalog,
  decodeSegment,
  parseAll,
  parseGap,
  parseSegment,
  parseTimeline,
} from '@conclave/archive';
import type { Random } from '@conclave/base';
import type { Coverage } from '../../coverage.js';
import { failSafety } from '../../failure.js';
import type { Finding } from '../checkers/history.js';
import type { Oracle } from '../oracle.js';
import type { Host } from '../processes/host.js';
import type { VirtualTime } from '../virtual-time.js';
import type { Trace } from '../trace.js';
import type { DrawnArchiveSettings } from './archive-settings.js';
import { type MemberArchive, SimObjectStore } from './object-store.js';
import { replayFrom } from './replay.js';
import { damagedView, isRecordedBy, restore } from './restore-check.js';

const RESTORES = 4;

export interface ArchiveContext {
  readonly time: VirtualTime;
  readonly trace: Trace;
  readonly coverage: Coverage;
  readonly oracle: Oracle;
}

export class SimArchive implements MemberArchive {
  readonly store: SimObjectStore;
  /** Whether another cluster uploads to the same store, which can cause a second timeline. */
  isShared = false;
  readonly #context: ArchiveContext;
  readonly #random: Random;
  /** By host: an upper bound on the index of the last snapshot that it installed. */
  readonly #installed = new Map<Host, number>();
  /** Every object that was ever uploaded, including those that have expired. */
  readonly #uploaded = new Map<string, Uint8Array>();
  #lastIndex = 0;
  /** The entries up to this one were uploaded, and then deleted by `empty`. */
  #emptiedIndex = 0;

  constructor(settings: DrawnArchiveSettings, context: ArchiveContext, random: Random) {
    this.#context = context;
    this.#random = random;
    this.store = new SimObjectStore(settings, context.time, random, {
      created: (host, name, bytes) => this.#created(host, name, bytes),
      deleted: () => context.coverage.count('archive object deleted'),
    });
  }

  /** Null until the cluster has created its timeline. */
  get catalog(): TimelineCatalog | null {
    return catalogOf(this.store.objects);
  }

  /** Whether the cluster's newest revision can be restored. */
  get isCurrent(): boolean {
    return this.catalog?.ranges.at(-1)?.last.revision === this.#context.oracle.revision;
  }

  installsSnapshot(host: Host): void {
    this.#installed.set(host, this.#context.oracle.appliedIndex);
  }

  /** Checks and restores everything that was uploaded. */
  check(): Finding[] {
    const catalog = catalogOf(this.#uploaded);
    if (catalog === null) return [];
    const findings: Finding[] = [];
    for (const { after, lastIndex, isRecorded } of catalog.holes) {
      if (isRecorded) continue;
      const text = `the archive lacks entries ${after.index + 1} to ${lastIndex}`;
      findings.push({ rule: 'I41', text });
    }
    for (const full of catalog.fullBackups) {
      const text = replayFrom(full, this.#uploaded, catalog, this.#context.oracle);
      if (text !== null) findings.push({ rule: 'I40', text });
    }
    return findings.concat(this.#checkRestores());
  }

  #checkRestores(): Finding[] {
    const { oracle } = this.#context;
    return Array.from({ length: RESTORES }).flatMap(() => {
      const revision = 1 + this.#random.below(oracle.revision);
      const view = damagedView(this.store.objects, this.#random);
      const result = restore(view, { target: { type: 'revision', revision } });
      if (typeof result === 'string') return [];
      if (result.revision === revision && isRecordedBy(oracle, result)) return [];
      return { rule: 'I40', text: `a restore of revision ${revision} returned another state` };
    });
  }

  /** Deletes all objects, as an operator might. */
  empty(): void {
    this.store.objects.clear();
    this.#emptiedIndex = this.#lastIndex;
  }

  #created(host: Host, name: string, bytes: Uint8Array): void {
    const { trace, coverage } = this.#context;
    this.#uploaded.set(name, bytes);
    trace.note(host.name, `uploads ${name}`);
    if (!this.isShared && (parseTimeline(name)?.number ?? 1) > 1) {
      failSafety('I40', `${host.name} started a second timeline for the same log`);
    }
    const gap = parseGap(name);
    if (gap !== null) coverage.count('missing range recorded');
    const lostIndex = Math.max(this.#installed.get(host) ?? 0, this.#emptiedIndex);
    if (gap !== null && lostIndex <= gap.afterIndex) {
      failSafety('I41', `${host.name} cut the entries after ${gap.afterIndex} before their upload`);
    }
    const segment = parseSegment(name);
    if (segment === null) return;
    if (segment.firstIndex <= this.#lastIndex) coverage.count('archive segments overlap');
    this.#lastIndex = Math.max(this.#lastIndex, segment.index);
    this.#checkCommitted(name, bytes);
  }

  #checkCommitted(name: string, bytes: Uint8Array): void {
    const segment = decodeSegment(bytes);
    if (typeof segment === 'string') failSafety('I40', `${name}: ${segment}`);
    for (const { index, term } of segment.entries) {
      if (this.#context.oracle.termAt(index) === term) continue;
      failSafety('I40', `${name} holds entry ${index} of term ${term}, which is not committed`);
    }
  }
}

function catalogOf(objects: ReadonlyMap<string, Uint8Array>): TimelineCatalog | null {
  const names = [...objects.keys()];
  const [timeline] = parseAll(names, parseTimeline);
  return timeline === undefined ? null : buildCatalog(timeline, names);
}

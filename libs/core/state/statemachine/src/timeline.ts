/**
 * The identity of the cluster's timeline (ADR 23).
 *
 * Terms and indexes are reused after disks are reverted, wiped or cloned, so they do not identify
 * an entry. Each leader therefore writes a random ID to the log, which starts an *epoch*. Two logs
 * that are in the same epoch at an index are identical up to that index.
 */
import type { EngineOp, EngineRow, Index, Term } from '@conclave/base';
import {
  type Entry,
  EntryType,
  type TimelineSummary,
  PROVISIONAL_ID_MIN,
  SUMMARY_EPOCHS_MAX,
  RequestField,
  RequestHeader,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import { RowKind, decodeNumbers, encodeNumbers, numberKey } from './persistence/rows.js';

export interface Epoch {
  /** The entry that started the epoch. */
  readonly index: Index;
  readonly term: Term;
  /** Random, below 2^52, and never 0. */
  readonly id: number;
}

export interface TimelineView {
  /** Oldest first. After `EPOCHS_MAX` leaders, a marker with a negative ID replaces the dropped ones. */
  readonly epochs: readonly Epoch[];
  /** The ID of the first epoch, or 0 before it. Every bootstrap and restore has a new origin. */
  readonly origin: number;
}

/** At one election per day, this is 27 years. */
const EPOCHS_MAX = 10_000;
const FORGOTTEN = -1;

export function epochIdFrom(random: bigint): number {
  return Number(random % BigInt(PROVISIONAL_ID_MIN)) || 1;
}

/** Returns the data of the entry that starts an epoch. */
export function epochEntryData(id: number): Uint8Array {
  const header = RequestHeader.create({});
  return encodeInternalRaftRequest(header, RequestField.EPOCH_START, encodeNumbers(id));
}

const ID_BYTES = 8;
const PREFIX = epochEntryData(0).subarray(0, -ID_BYTES);

/** Returns the epoch that `entry` starts, or null. It is cheap enough to call for every entry. */
export function epochOf({ index, term, type, data }: Entry): Epoch | null {
  if (data.length !== PREFIX.length + ID_BYTES || type !== EntryType.NORMAL) return null;
  if (!PREFIX.every((byte, i) => data[i] === byte)) return null;
  const [id = 0] = decodeNumbers(data.subarray(PREFIX.length), 1) ?? [];
  return id === 0 ? null : { index, term, id };
}

/** Returns the epoch ID of the entry at `index`: 0 before the first epoch, and null if forgotten. */
export function epochIdAt(epochs: readonly Epoch[], index: Index): number | null {
  const id = epochs.findLast((epoch) => epoch.index <= index)?.id ?? 0;
  return id === FORGOTTEN ? null : id;
}

export function timelineSummaryOf(machine: {
  readonly timeline: TimelineView;
  readonly appliedIndex: Index;
}): TimelineSummary {
  const { timeline, appliedIndex } = machine;
  const epochs = timeline.epochs.slice(-SUMMARY_EPOCHS_MAX).map(({ index, id }) => ({ index, id }));
  return { origin: timeline.origin, appliedIndex, epochs };
}

/** The epochs of the applied entries. The first one is never dropped, because it is the origin. */
export class AppliedTimeline implements TimelineView {
  #epochs: Epoch[] = [];
  #ops: EngineOp[] = [];

  get epochs(): readonly Epoch[] {
    return this.#epochs;
  }

  get origin(): number {
    return this.#epochs[0]?.id ?? 0;
  }

  start(epoch: Epoch): void {
    this.#epochs.push(epoch);
    this.#ops.push({ type: 'put', ...rowOf(epoch) });
    const [, second, third] = this.#epochs;
    if (this.#epochs.length <= EPOCHS_MAX || second === undefined || third === undefined) return;
    const marker = { ...second, id: FORGOTTEN };
    this.#epochs.splice(1, 2, marker);
    this.#ops.push({ type: 'put', ...rowOf(marker) }, { type: 'delete', key: rowOf(third).key });
  }

  restore({ key, value }: EngineRow): string | null {
    const [index] = decodeNumbers(key.subarray(1), 1) ?? [];
    const [term, id] = decodeNumbers(value, 2) ?? [];
    if (index === undefined || term === undefined) return 'state: invalid epoch row';
    this.#epochs.push({ index, term, id: id || FORGOTTEN });
    return null;
  }

  reset(): void {
    this.#epochs = [];
    this.#ops = [];
  }

  takeOps(ops: EngineOp[]): void {
    for (const op of this.#ops) ops.push(op);
    this.#ops.length = 0;
  }

  rows(): EngineRow[] {
    return this.#epochs.map(rowOf);
  }
}

function rowOf({ index, term, id }: Epoch): EngineRow {
  return { key: numberKey(RowKind.EPOCH, index), value: encodeNumbers(term, Math.max(0, id)) };
}

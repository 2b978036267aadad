/**
 * The `mark` file records the end of the log in a second location, to detect a truncated log.
 *
 * It lags the log by about 100 ms, and no write waits for it. Recovery rejects a log that ends
 * before its mark. The two slots are written alternately, so a torn write damages at most one.
 *
 * A copy of a running member reads each file at another time, so its mark could be ahead of its segments.
 * During a copy, marks are therefore written to a new file `mark.<number>`, which the copy lacks. The
 * current mark is the one with the highest number in any of these files.
 *
 *   slot: magic "CNCLVMRK" | format u32 | fields | CRC-32C u32, at 0 and at 4096
 */
import { type Index, type Term, crc32c, encodeUtf8, equalBytes } from '@conclave/base';
import type { HardState } from '@conclave/wire';
import { FieldReader, FieldWriter } from './byte-cursor.js';
import { type LogIdentity, readHardState, writeHardState } from './segment-header.js';

export const MARK_NAME = 'mark';
const MARK_FORMAT = 1;
const SLOT_BYTES = 4096;
export const MARK_BYTES = 2 * SLOT_BYTES;
const MAGIC = encodeUtf8('CNCLVMRK');
const ENCODED_BYTES = 8 + 4 + 8 + 24 + 4 + 4 + 8 + 4 + 4 + 16 + 24 + 4;

export interface LogMark extends LogIdentity {
  /** Incremented with every write. The valid slot with the higher number is current. */
  readonly number: number;
  readonly generation: number;
  /** The segment, number, end offset and checksum of the last durable group. */
  readonly sequence: number;
  readonly group: number;
  readonly end: number;
  readonly chain: number;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  readonly hardState: HardState;
}

/** `number` is that of the first mark in the file. */
export function sideMarkName(number: number): string {
  return `${MARK_NAME}.${number}`;
}

export function isSideMark(name: string): boolean {
  return /^mark\.\d+$/.test(name);
}

/** The file offset of this mark's slot. */
export function markOffset(mark: LogMark): number {
  return (mark.number % 2) * SLOT_BYTES;
}

export function encodeMark(mark: LogMark): Uint8Array {
  const bytes = new Uint8Array(ENCODED_BYTES);
  bytes.set(MAGIC, 0);
  const out = new FieldWriter(bytes, 8);
  out.u32(MARK_FORMAT);
  out.number(mark.number);
  out.id(mark.clusterId);
  out.id(mark.memberId);
  out.id(mark.incarnation);
  out.u32(mark.generation);
  out.u32(mark.sequence);
  out.number(mark.group);
  out.u32(mark.end);
  out.u32(mark.chain);
  out.number(mark.lastIndex);
  out.number(mark.lastTerm);
  writeHardState(out, mark.hardState);
  out.u32(crc32c(bytes, 0, 0, out.at));
  return bytes;
}

export type DecodedMark =
  | { readonly type: 'mark'; readonly mark: LogMark }
  | { readonly type: 'bad' }
  | { readonly type: 'unknown-format'; readonly format: number };

/** Returns the newest valid slot of the file. */
export function decodeMarks(bytes: Uint8Array): DecodedMark {
  let best: DecodedMark = { type: 'bad' };
  for (let at = 0; at + ENCODED_BYTES <= bytes.length; at += SLOT_BYTES) {
    const slot = decodeSlot(bytes.subarray(at, at + ENCODED_BYTES));
    if (slot.type === 'unknown-format') return slot;
    if (slot.type === 'bad') continue;
    if (best.type !== 'mark' || best.mark.number < slot.mark.number) best = slot;
  }
  return best;
}

function decodeSlot(bytes: Uint8Array): DecodedMark {
  if (!equalBytes(bytes.subarray(0, 8), MAGIC)) return { type: 'bad' };
  const from = new FieldReader(bytes, 8);
  const format = from.u32();
  const checksum = new FieldReader(bytes, ENCODED_BYTES - 4).u32();
  if (crc32c(bytes, 0, 0, ENCODED_BYTES - 4) !== checksum) return { type: 'bad' };
  if (format !== MARK_FORMAT) return { type: 'unknown-format', format };
  const mark: LogMark = {
    number: from.number(),
    clusterId: from.id(),
    memberId: from.id(),
    incarnation: from.id(),
    generation: from.u32(),
    sequence: from.u32(),
    group: from.number(),
    end: from.u32(),
    chain: from.u32(),
    lastIndex: from.number(),
    lastTerm: from.number(),
    hardState: readHardState(from),
  };
  return from.failed ? { type: 'bad' } : { type: 'mark', mark };
}

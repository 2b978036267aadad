import { EMPTY_BYTES } from '@conclave/base';
import { ByteReader } from '../format/byte-reader.js';
import { ByteWriter } from '../format/byte-writer.js';
import type {
  ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  ConfState,
  SnapshotMeta,
} from './message.js';

/**
 * Encodings of ConfState, SnapshotMeta and ConfChange. Only ConfChange has its own
 * format version; the enclosing record or frame versions the others.
 *
 * The decoder rejects a ConfState with unsorted or duplicate IDs, or with a member that is both a
 * learner and a voter.
 */

/** The maximum length of each list in a ConfState. */
export const CONF_IDS_MAX = 1_024;
export const CONF_CHANGES_MAX = 64;
/** Far more than member attributes and a request ID need. */
export const CONF_CONTEXT_BYTES_MAX = 1024 * 1024;

const CONF_CHANGE_FORMAT = 1;
const CONF_CHANGE_TRANSITIONS = 4;
const CONF_CHANGE_TYPES = 3;

function putIds(ids: readonly bigint[], w: ByteWriter): void {
  w.number(ids.length);
  for (const id of ids) w.u64(id);
}

function readIds(r: ByteReader): bigint[] {
  const count = r.count(CONF_IDS_MAX, 8);
  const ids: bigint[] = [];
  for (let i = 0; i < count; i++) {
    const id = r.u64();
    if (id === 0n) r.fail('member ID must not be 0');
    if (i > 0 && id <= (ids[i - 1] as bigint)) r.fail('member IDs are not sorted');
    ids.push(id);
  }
  return ids;
}

export function putConfState(state: ConfState, w: ByteWriter): void {
  putIds(state.voters, w);
  putIds(state.learners, w);
  putIds(state.votersOutgoing, w);
  putIds(state.learnersNext, w);
  w.bool(state.autoLeave);
}

export function readConfState(r: ByteReader): ConfState {
  const voters = readIds(r);
  const learners = readIds(r);
  const votersOutgoing = readIds(r);
  const learnersNext = readIds(r);
  const taken = new Set([...voters, ...votersOutgoing]);
  for (const id of learners) if (taken.has(id)) r.fail('a member is both a learner and a voter');
  return { voters, learners, votersOutgoing, learnersNext, autoLeave: r.bool() };
}

export function encodeConfState(state: ConfState): Uint8Array {
  const w = new ByteWriter(64);
  putConfState(state, w);
  return w.finish();
}

/** Decodes exactly `bytes[lo, hi)`. Throws `DecodeError`. */
export function decodeConfState(bytes: Uint8Array, lo = 0, hi = bytes.length): ConfState {
  const r = new ByteReader(bytes, 'conf state', lo, hi);
  const state = readConfState(r);
  r.finish();
  return state;
}

export function putSnapshotMeta(meta: SnapshotMeta, w: ByteWriter): void {
  w.number(meta.index);
  w.number(meta.term);
  putConfState(meta.confState, w);
}

export function readSnapshotMeta(r: ByteReader): SnapshotMeta {
  const index = r.number();
  const term = r.number();
  return { index, term, confState: readConfState(r) };
}

/** Returns the data of a CONF_CHANGE entry, which is empty for a plain "leave joint" change. */
export function encodeConfChange(change: ConfChange): Uint8Array {
  if (change.changes.length === 0 && change.context.length === 0 && change.transition === 0) {
    return EMPTY_BYTES;
  }
  const w = new ByteWriter(8 + change.changes.length * 9 + change.context.length);
  w.u8(CONF_CHANGE_FORMAT);
  w.u8(change.transition);
  w.number(change.changes.length);
  for (const { type, id } of change.changes) {
    w.u8(type);
    w.u64(id);
  }
  w.bytes(change.context);
  return w.finish();
}

/** The context is a view of the input. Throws `DecodeError`. */
export function decodeConfChange(bytes: Uint8Array): ConfChange {
  if (bytes.length === 0) return { transition: 0, changes: [], context: EMPTY_BYTES };
  const r = new ByteReader(bytes, 'conf change');
  r.format(CONF_CHANGE_FORMAT);
  const transition = r.u8Below(CONF_CHANGE_TRANSITIONS, 'transition') as ConfChangeTransition;
  const count = r.count(CONF_CHANGES_MAX, 9);
  const changes: { type: ConfChangeType; id: bigint }[] = [];
  for (let i = 0; i < count; i++) {
    const type = r.u8Below(CONF_CHANGE_TYPES, 'change') as ConfChangeType;
    const id = r.u64();
    if (id === 0n) r.fail('member ID must not be 0');
    changes.push({ type, id });
  }
  const context = r.view(CONF_CONTEXT_BYTES_MAX);
  r.finish();
  return { transition, changes, context };
}

import { assert, assertLe, unreachable, utf8Length } from '@conclave/base';
import type { Metadata, StatusCode } from '@conclave/base';
import { ByteReader } from '../format/byte-reader.js';
import { ByteWriter } from '../format/byte-writer.js';
import { CALL_ID_MAX, FrameType, TEXT_BYTES_MAX, truncate } from './fields-codec.js';
import { putClientHandshake, putHandshake, readHandshake } from './handshake-codec.js';
import { putMembers, readMembers } from './members-codec.js';
import {
  METADATA_BYTES_MAX,
  METADATA_FIELDS_MAX,
  putMetadata,
  putWriteSequence,
  putTimeout,
  readMetadata,
  readWriteSequence,
  readTimeout,
} from './headers-codec.js';
import {
  putSnapshotAck,
  putSnapshotBegin,
  putSnapshotChunk,
  putSnapshotEnd,
  readSnapshotAck,
  readSnapshotBegin,
  readSnapshotChunk,
  readSnapshotEnd,
} from './snapshot-codec.js';
import {
  type ResponseFrame,
  type HeadersFrame,
  LINK_BATCH_FRAMES_MAX,
  HEADER_TABLE_ENTRIES_MAX,
  LINK_FRAGMENT_BYTES_MAX,
  LINK_UNARY_BYTES_MAX,
  type LinkFrame,
  type OpenFrame,
  type UnaryFrame,
} from './frame.js';

/**
 * Encodes and decodes link frames. One WebSocket message is a batch, which holds all frames of an
 * event-loop iteration:
 *
 *   format (1 byte) | { type (1 byte) | fields } ...
 *
 * The decoder rejects the whole batch at the first error: an unknown format, type, code or flag, a
 * length above its limit, or a checksum mismatch.
 */

export const LINK_FORMAT = 1;

const METHOD_BYTES_MAX = 1_024;
const CREDIT_BYTES_MAX = 0x7fff_ffff;
const STATUS_END = 17;

/** Encodes the frames as one WebSocket message. Copies fragments and chunks. */
export function encodeLinkFrames(frames: readonly LinkFrame[]): Uint8Array {
  assertLe(frames.length, LINK_BATCH_FRAMES_MAX, 'frames in a batch');
  let estimatedBytes = 1;
  for (let i = 0; i < frames.length; i++) estimatedBytes += sizeOfLinkFrame(frames[i] as LinkFrame);
  const w = new ByteWriter(estimatedBytes);
  w.u8(LINK_FORMAT);
  for (let i = 0; i < frames.length; i++) putFrame(frames[i] as LinkFrame, w);
  return w.finish();
}

/** Estimates the encoded size of a frame, for scheduling and buffer allocation. */
export function sizeOfLinkFrame(frame: LinkFrame): number {
  switch (frame.type) {
    case 'data':
      return 12 + frame.fragment.length;
    case 'unary': {
      const address = frame.writeSequence === null ? 0 : frame.writeSequence.address.length;
      return 48 + address + frame.message.length;
    }
    case 'answer':
      return 32 + frame.message.length;
    case 'snapshot-chunk':
      return 32 + frame.data.length;
    case 'head':
    case 'open': {
      let n = 24 + frame.method.length;
      for (const [name, value] of frame.metadata) n += 8 + name.length + value.length;
      return n;
    }
    case 'end':
      return 16 + frame.message.length;
    case 'members':
      return 256 + frame.members.length * 96;
    default:
      return 64;
  }
}

function putFrame(frame: LinkFrame, w: ByteWriter): void {
  switch (frame.type) {
    case 'unary':
    case 'answer':
    case 'head':
      return putSingleFrameCall(frame, w);
    case 'data':
      assertLe(frame.fragment.length, LINK_FRAGMENT_BYTES_MAX, 'fragment bytes');
      putCall(frame.last ? FrameType.DATA_LAST : FrameType.DATA, frame.callId, w);
      return w.bytes(frame.fragment);
    case 'open':
      return putOpen(frame, w);
    case 'end':
      putCall(FrameType.END, frame.callId, w);
      w.u8(frame.status);
      return w.string(truncate(frame.message, TEXT_BYTES_MAX));
    case 'credit':
    case 'length':
      putCall(frame.type === 'credit' ? FrameType.CREDIT : FrameType.LENGTH, frame.callId, w);
      return w.number(frame.bytes);
    case 'half-close':
      return putCall(FrameType.HALF_CLOSE, frame.callId, w);
    case 'cancel':
      return putCall(FrameType.CANCEL, frame.callId, w);
    case 'ping':
      w.u8(FrameType.PING);
      return w.number(frame.token);
    case 'pong':
      w.u8(FrameType.PONG);
      return w.number(frame.token);
    case 'members':
      return putMembers(frame, w);
    case 'hello':
    case 'hello-answer':
    case 'refusal':
      return putHandshake(frame, w);
    case 'client-hello':
    case 'welcome':
      return putClientHandshake(frame, w);
    case 'snapshot-begin':
      w.u8(FrameType.SNAPSHOT_BEGIN);
      return putSnapshotBegin(frame, w);
    case 'snapshot-chunk':
      w.u8(FrameType.SNAPSHOT_CHUNK);
      return putSnapshotChunk(frame, w);
    case 'snapshot-end':
      w.u8(FrameType.SNAPSHOT_END);
      return putSnapshotEnd(frame, w);
    case 'snapshot-ack':
      w.u8(FrameType.SNAPSHOT_ACK);
      return putSnapshotAck(frame, w);
    default:
      return unreachable(frame);
  }
}

/** Encodes the frames of single-frame calls. */
function putSingleFrameCall(frame: UnaryFrame | ResponseFrame | HeadersFrame, w: ByteWriter): void {
  if (frame.type === 'head') {
    w.u8(FrameType.HEADERS);
    w.u8(frame.headersIndex);
    w.string(frame.method);
    return putMetadata(frame.metadata, w);
  }
  assertLe(frame.message.length, LINK_UNARY_BYTES_MAX, 'bytes of a message in one frame');
  if (frame.type === 'unary') {
    const { writeSequence } = frame;
    putCall(writeSequence === null ? FrameType.UNARY : FrameType.WRITE, frame.callId, w);
    w.u8(frame.headersIndex);
    putTimeout(frame.timeoutMs, w);
    if (writeSequence !== null) putWriteSequence(writeSequence, w);
  } else putCall(FrameType.RESPONSE, frame.callId, w);
  w.bytes(frame.message);
}

function putCall(type: number, callId: number, w: ByteWriter): void {
  assert(callId >= 1 && callId <= CALL_ID_MAX, 'a call id is in [1, 2^32 - 1]');
  w.u8(type);
  w.number(callId);
}

function putOpen(frame: OpenFrame, w: ByteWriter): void {
  putCall(FrameType.OPEN, frame.callId, w);
  w.string(frame.method);
  putTimeout(frame.timeoutMs, w);
  putMetadata(frame.metadata, w);
}

/**
 * Reports whether a call's method and metadata fit in a frame. If not, the sender fails the call
 * with RESOURCE_EXHAUSTED.
 */
export function fitsOpenFrame(method: string, metadata: Metadata): boolean {
  if (utf8Length(method) > METHOD_BYTES_MAX || metadata.size > METADATA_FIELDS_MAX) return false;
  let bytes = 0;
  for (const [name, value] of metadata) bytes += utf8Length(name) + utf8Length(value);
  return bytes <= METADATA_BYTES_MAX;
}

/**
 * Decodes one WebSocket message. Fragments and chunks are views of `bytes`. Throws `DecodeError`.
 */
export function decodeLinkFrames(bytes: Uint8Array): LinkFrame[] {
  const r = new ByteReader(bytes, 'link frame');
  r.format(LINK_FORMAT);
  const frames: LinkFrame[] = [];
  while (r.remaining > 0) {
    if (frames.length === LINK_BATCH_FRAMES_MAX) r.fail('too many frames');
    frames.push(readFrame(r));
  }
  return frames;
}

function readFrame(r: ByteReader): LinkFrame {
  const type = r.u8();
  switch (type) {
    case FrameType.UNARY:
    case FrameType.WRITE: {
      const callId = readCallId(r);
      const headersIndex = r.u8Below(HEADER_TABLE_ENTRIES_MAX, 'head');
      const timeoutMs = readTimeout(r);
      const writeSequence = type === FrameType.WRITE ? readWriteSequence(r) : null;
      const message = r.view(LINK_UNARY_BYTES_MAX);
      return { type: 'unary', callId, headersIndex, timeoutMs, writeSequence, message };
    }
    case FrameType.RESPONSE:
      return { type: 'answer', callId: readCallId(r), message: r.view(LINK_UNARY_BYTES_MAX) };
    case FrameType.HEADERS: {
      const headersIndex = r.u8Below(HEADER_TABLE_ENTRIES_MAX, 'head');
      const method = r.string(METHOD_BYTES_MAX);
      return { type: 'head', headersIndex, method, metadata: readMetadata(r) };
    }
    case FrameType.DATA:
    case FrameType.DATA_LAST: {
      const callId = readCallId(r);
      const fragment = r.view(LINK_FRAGMENT_BYTES_MAX);
      return { type: 'data', callId, fragment, last: type === FrameType.DATA_LAST };
    }
    case FrameType.OPEN:
      return readOpen(r);
    case FrameType.END: {
      const callId = readCallId(r);
      const status = r.u8Below(STATUS_END, 'status') as StatusCode;
      return { type: 'end', callId, status, message: r.string(TEXT_BYTES_MAX) };
    }
    case FrameType.CREDIT: {
      const callId = readCallId(r);
      const credit = r.number(CREDIT_BYTES_MAX);
      if (credit === 0) r.fail('credit must not be 0');
      return { type: 'credit', callId, bytes: credit };
    }
    case FrameType.LENGTH:
      return { type: 'length', callId: readCallId(r), bytes: r.number() };
    case FrameType.HALF_CLOSE:
      return { type: 'half-close', callId: readCallId(r) };
    case FrameType.CANCEL:
      return { type: 'cancel', callId: readCallId(r) };
    case FrameType.PING:
      return { type: 'ping', token: r.number() };
    case FrameType.PONG:
      return { type: 'pong', token: r.number() };
    case FrameType.MEMBERS:
    case FrameType.MEMBERS_DATED:
    case FrameType.COMMIT_DELAY:
    case FrameType.TIMELINE_SUMMARY:
    case FrameType.RECOVERY_STAMP:
    case FrameType.AUTH_STATE:
    case FrameType.PRIORITIES:
    case FrameType.REVOCATIONS:
      return readMembers(r, type);
    case FrameType.SNAPSHOT_BEGIN:
      return readSnapshotBegin(r);
    case FrameType.SNAPSHOT_CHUNK:
      return readSnapshotChunk(r);
    case FrameType.SNAPSHOT_END:
      return readSnapshotEnd(r);
    case FrameType.SNAPSHOT_ACK:
      return readSnapshotAck(r);
    default:
      return readHandshake(r, type);
  }
}

function readCallId(r: ByteReader): number {
  const callId = r.number(CALL_ID_MAX);
  if (callId === 0) r.fail('call ID must not be 0');
  return callId;
}

function readOpen(r: ByteReader): OpenFrame {
  const callId = readCallId(r);
  const method = r.string(METHOD_BYTES_MAX);
  const timeoutMs = readTimeout(r);
  return { type: 'open', callId, method, metadata: readMetadata(r), timeoutMs };
}

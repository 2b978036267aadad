export {
  AssertionError,
  assert,
  assertDefined,
  assertEq,
  assertLe,
  assertLt,
  unreachable,
} from './assert.js';
export { BoundedQueue } from './bounded-queue.js';
export {
  type ByteString,
  EMPTY_BYTES,
  compareBytes,
  concatBytes,
  equalBytes,
  fromByteString,
  toByteString,
  toHex,
} from './bytes.js';
export { ConclaveError } from './conclave-error.js';
export { crc32c, joinCrc32c } from './crc32c.js';
export { Fifo } from './fifo.js';
export { DeadlineHeap, type HeapItem } from './deadline-heap.js';
export { DeadlineWheel, type Expiring, type Ticker } from './deadline-wheel.js';
export { editDistance } from './edit-distance.js';
export { type FileText, fileText } from './file-text.js';
export { jsonText, quoteText } from './quote-text.js';
export { KeptAnswers, keyHash } from './kept-answers.js';
export { LongMessage } from './long-message.js';
export { NumberMap } from './number-map.js';
export { parsePeerUrls } from './peer-urls.js';
export { Random } from './random.js';
export { cutText, linesTextOf, shownBytes, shownText, textOf } from './shown-text.js';
export { shellWord } from './shell-word.js';
export { bytesText, countText } from './size-text.js';
export { sortSliced } from './sliced-sort.js';
export { STATUS_NAMES } from './status-names.js';
export { TIMER_MS_MAX, timerMs } from './timer-ms.js';
export { type Index, NUMBER_MAX, type Revision, type Term, hexId } from './units.js';
export { decodeUtf8, encodeUtf8, utf8Length, writeUtf8 } from './utf8.js';
export type { BlobStore } from './ports/blob-store.js';
export {
  BACKUP_POSITION,
  ExtensionMetadata,
  type CallHandler,
  type RequestHeaders,
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  EMPTY_METADATA,
  type EndOrigin,
  type HttpOrigin,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  NO_CALL,
  rejectCall,
  sendLong,
} from './ports/call.js';
export { MESSAGE_HEAD_BYTES, putMessageHead, sendFramed } from './framed-messages.js';
export { AS_ROOT, CallerMetadata } from './ports/caller.js';
export type { Current, DataDirectory } from './ports/data-directory.js';
export type { Clock, Scheduler } from './ports/clock.js';
export type {
  Engine,
  EngineOp,
  EngineReader,
  EngineRow,
  EngineSnapshot,
  HeldRows,
} from './ports/engine.js';
export type { DiskDone, DiskFailure, LogDisk } from './ports/log-disk.js';
export type { PasswordRefusal, Passwords } from './ports/passwords.js';
export {
  type LogFields,
  type LogValue,
  type LogLevel,
  NO_PROBE,
  type Probe,
  type ProbeSeries,
  seriesOf,
} from './ports/probe.js';
export {
  SEQUENCE_BELOW_MARK,
  SESSION_CLOSE_METHOD,
  SESSION_OPEN_METHOD,
  SESSION_UNKNOWN,
  STORE_FILLING,
  SESSION_WINDOW,
  SessionMetadata,
  withPlace,
} from './ports/session.js';
export type {
  UnaryServerCall,
  UnaryResponder,
  UnaryClientCall,
  UnaryHandler,
  WriteSequence,
} from './ports/unary-call.js';
export { type CallObserver, type CallStatus, observeCall, observeUnary } from './call-observer.js';
export { collectUnary } from './unary-adapter.js';
export {
  DISCOVERY_METRICS,
  METRIC_CATALOGUE,
  type MetricName,
  PROCESS_METRICS,
} from './metrics/catalogue.js';
export { counter, gauge, histogram, type MetricSpec } from './metrics/metric-spec.js';
export { RESUMABLE } from './ports/resumable.js';
export type { RollingFile } from './ports/rolling-file.js';
export {
  NO_TLS_FILES,
  type CertificateNames,
  peerAt,
  type PeerIdentity,
  type TlsFiles,
  type TlsVersion,
} from './ports/tls.js';
export {
  TRACE_CONTEXT_BYTES,
  TraceMetadata,
  type Tracer,
  type TraceSpan,
  type TraceValue,
  tracedHead,
} from './ports/trace.js';
export { prefixEnd, prefixRangeEnd } from './prefix.js';

export {
  AssertionError,
  assert,
  assertDefined,
  assertEq,
  assertLe,
  assertLt,
  unreachable,
} from './assert.js';
export { Backoff, backoffMs, withJitter } from './backoff.js';
export { decodeBase64, decodeBase64Url, encodeBase64, encodeBase64Url } from './base64.js';
export { BoundedQueue } from './collections/bounded-queue.js';
export {
  type ByteString,
  EMPTY_BYTES,
  compareBytes,
  concatBytes,
  detachBytes,
  equalBytes,
  fromByteString,
  toByteString,
  toHex,
} from './bytes.js';
export { ConclaveError } from './conclave-error.js';
export { type NativeCrc32c, crc32c, joinCrc32c, registerNativeCrc32c } from './crc32c.js';
export {
  type CommitDelay,
  DELAY_CAUSES,
  type DelayCause,
  SLOW_MEMBER_MS,
  isComparableDelay,
  isMuchSlower,
  mainCause,
  totalDelayMs,
} from './commit-delay.js';
export { listOf, plural } from './phrases.js';
export { quorumOf } from './quorum.js';
export {
  CLIENT_MEMORY_FULL,
  EVICTED_STREAM,
  UNCOUNTED_WATCHES,
  type WatchMemory,
} from './calls/watch-memory.js';
export {
  type RequestAccount,
  type RequestMemory,
  type RequestTicket,
  SMALL_REQUEST_BYTES,
  type TicketHolder,
  UNCOUNTED_REQUESTS,
  UNCOUNTED_TICKET,
} from './calls/request-memory.js';
export { Fifo } from './collections/fifo.js';
export { DeadlineHeap, type HeapItem } from './collections/deadline-heap.js';
export { DeadlineWheel, type Ticker } from './collections/deadline-wheel.js';
export { editDistance } from './text/edit-distance.js';
export { CONTAINS_NUL, type FileText, fileEncoding, fileText } from './text/file-text.js';
export { describeYamlError, hideSecrets, secretFileError } from './text/hide-secrets.js';
export { secretText, trimSecret } from './text/secret-text.js';
export { jsonText, quoteText, quotedBytes, quotedLengthMax } from './text/quote-text.js';
export { ResponseCache, keyHash } from './collections/response-cache.js';
export { ChunkedMessage } from './calls/chunked-message.js';
export { type MessageSource, StreamedMessage } from './calls/streamed-message.js';
export { LargeMap, LargeSet, TABLE_LIMIT, hasRoom } from './collections/large-map.js';
export { NumberMap } from './collections/number-map.js';
export { invisibleCharacterIn } from './text/invisible-character.js';
export { parsePeerUrls } from './text/peer-urls.js';
export { Random } from './random.js';
export {
  truncateText,
  decodeEditableText,
  escapeBytes,
  escapeText,
  decodeStrictUtf8,
} from './text/display-text.js';
export { shellWord } from './text/shell-word.js';
export { formatBytes, formatCount, parseBytes } from './text/size-text.js';
export { sortSliced } from './collections/sliced-sort.js';
export { type EndOrigin, STATUS_NAMES, Status, type StatusCode } from './calls/status.js';
export { timerMs } from './timer-ms.js';
export { type Index, NUMBER_MAX, type Revision, type Term, hexId } from './units.js';
export {
  allocateBytes,
  allocateValue,
  announceAllocation,
  announcePart,
  claimTrailer,
  onLargeAllocation,
} from './large-allocations.js';
export { decodeUtf8, encodeUtf8, textSlices, utf8Length, writeUtf8 } from './utf8.js';
export type { BlobStore } from './ports/blob-store.js';
export {
  BACKUP_POSITION,
  EMPTY_METADATA,
  type ClientOrigin,
  ExtensionMetadata,
  RESUMABLE_WATCH,
  SHARED_WATCHES,
  URGENT,
  type HttpOrigin,
  type Metadata,
  RESUMABLE,
  type RequestHeaders,
  hostOf,
} from './calls/request-headers.js';
export {
  type CallHandler,
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type ServerCall,
  type ServerCallEvents,
  NO_CALL,
  rejectCall,
  sendChunked,
} from './calls/call.js';
export { MESSAGE_PREFIX_BYTES, putMessagePrefix, sendFramed } from './calls/framed-messages.js';
export { AS_ROOT, CallerMetadata } from './calls/caller.js';
export type {
  Checkpoint,
  CurrentState,
  DataDirectory,
  FileRange,
  FileReader,
  FileWrite,
  IncomingFiles,
  StateFile,
} from './ports/data-directory.js';
export { type Clock, type Scheduler, yieldToBackground } from './ports/clock.js';
export {
  CompressedValue,
  type Engine,
  type EngineInsert,
  type EngineOp,
  type EngineReader,
  type EngineRow,
  type EngineSize,
  type EngineSnapshot,
  type StoredValue,
  type StoredValueReader,
} from './ports/engine.js';
export type { DiskDone, DiskFailure, LogDisk } from './ports/log-disk.js';
export type { PasswordError, Passwords } from './ports/passwords.js';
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
  SESSION_MALFORMED,
  SESSION_OPEN_METHOD,
  SESSION_UNKNOWN,
  IMPORT_IN_PROGRESS,
  SESSION_WINDOW,
  SessionMetadata,
  withWriteSequence,
} from './calls/session-protocol.js';
export { ReceiveWindow, WindowBudget } from './calls/receive-window.js';
export { SequenceWindow } from './calls/sequence-window.js';
export {
  ONCE_SUFFIX,
  WRITE_ID,
  TrailerHead,
  guardOf,
  WRITE_ID_INVALID,
  WRITE_ID_NOT_CURRENT,
  WRITE_ID_REUSED,
  WRITE_ID_UNSUPPORTED,
  formatSessionUuid,
  validWriteIdMs,
  type ParsedWriteId,
  TRAILER_SEQUENCE_MAX,
  WRITE_TRAILER_BYTES,
  parseWriteId,
  readWriteTrailer,
  setWriteTrailer,
  writeIdNotCurrent,
} from './calls/write-id.js';
export type {
  FragmentFlow,
  UnaryServerCall,
  UnaryResponder,
  UnaryClientCall,
  UnaryHandler,
  WriteSequence,
} from './calls/unary-call.js';
export {
  type CallInspector,
  type CallObserver,
  observeCall,
  observeUnary,
} from './calls/call-observer.js';
export { collectUnary } from './calls/unary-adapter.js';
export {
  DISCOVERY_METRICS,
  METRIC_CATALOGUE,
  type MetricName,
  PROCESS_METRICS,
} from './metrics/catalogue.js';
export { counter, gauge, histogram, type MetricSpec } from './metrics/metric-spec.js';
export type { RollingFile } from './ports/rolling-file.js';
export {
  CERTIFICATE_BACKDATE_MS,
  type CertificateNames,
  NO_TLS_FILES,
  type PeerIdentity,
  type SelfSignedSpec,
  type TlsFiles,
  type TlsVersion,
  peerAt,
} from './ports/tls.js';
export {
  TRACE_CONTEXT_BYTES,
  TraceMetadata,
  type TraceSpan,
  type TraceValue,
} from './ports/trace.js';
export type { Tracer } from './ports/tracer.js';
export { prefixEnd, prefixRangeEnd } from './prefix.js';
export { ETCD_DEFAULTS } from './defaults.js';
export { ONLY_COPY_DAMAGED_ADVICE, REPLACE_MEMBER_ADVICE } from './text/replace-advice.js';
export { type Timer, TimerWheel } from './collections/timer-wheel.js';
export { requestTimeoutMs } from './request-timeout.js';
export { type Operation, runGenerator } from './run-generator.js';
export { type SharedRead, SharedReads, type SharingReader } from './calls/shared-reads.js';
export { type OwnerMember, isCopyOf, ownerRecord } from './cluster-copy.js';
export { BUSIEST_CLIENT_METRIC } from './metrics/scheduling-metrics.js';
export { FEED_STOP_REASONS, type FeedStopReason } from './metrics/feed-metrics.js';
export { PollLoop, type Pollable } from './poll-loop.js';
export {
  type Damage,
  type DataPart,
  type FatalCause,
  INTACT,
  type Verdict,
  fatalCauseOf,
  isDamage,
  verdictOf,
  withCodeOf,
} from './verdict.js';

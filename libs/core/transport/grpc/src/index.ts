export { DeadlineWheel, type Timer } from './deadlines.js';
export { createGrpcServer, type GrpcServer } from './server/grpc-server.js';
export { DEFAULT_GRPC_LIMITS, type GrpcLimits, grpcLimits } from './limits.js';
export {
  CONTENT_TYPE,
  HTTP_SERVICE,
  parseTimeout,
  responseContentType,
  timeoutText,
} from './messages/metadata.js';
export type { HttpCall } from './server/server-call.js';
export { CallOutput } from './messages/call-output.js';
export {
  ERROR_NAMES,
  ErrorCode,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  Flag,
  Frame,
  PREFACE,
  STREAM_ID_MAX,
  Setting,
  TABLE_BYTES_DEFAULT,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  readUint32,
  writeFrameHeader,
} from './http2/frames.js';
export { MessageReader } from './messages/framing.js';
export { FlushQueue, OutBuffer, SOCKET_BUFFER_BYTES_MAX } from './http2/out-buffer.js';
export {
  type StreamWriter,
  WRITE_QUANTUM_BYTES,
  WriteQueue,
  WriteResult,
} from './http2/write-queue.js';
export { ControlQueue } from './http2/control-queue.js';
export { FrameParser } from './http2/frame-parser.js';
export type { PeerSettings } from './http2/settings.js';
export {
  type ConnectionEvents,
  FrameReader,
  type StreamEvents,
  fragmentEnd,
  fragmentStart,
} from './http2/frame-reader.js';
export { writeInteger, writeText } from './hpack/hpack-encoder.js';
export { FIELD_OVERHEAD_BYTES, STATIC_COUNT } from './hpack/hpack-table.js';
export { type HeaderLimits, huffmanScratch } from './hpack/hpack-decoder.js';
export { type HeaderOutcome, HeaderReader } from './http2/header-blocks.js';

export { DeadlineWheel } from './deadlines.js';
export { GrpcCallError } from './client/grpc-call-error.js';
export {
  type GrpcCallOptions,
  GrpcChannel,
  type GrpcChannelOptions,
} from './client/grpc-channel.js';
export type { GrpcStream } from './client/grpc-stream.js';
export { createGrpcServer, type GrpcServer, type GrpcServerOptions } from './server/grpc-server.js';
export { DEFAULT_GRPC_LIMITS, type GrpcLimits, grpcLimits } from './limits.js';
export { HTTP_SERVICE } from './messages/metadata.js';
export type { HttpCall } from './server/server-call.js';
export { encodeStatusText } from './messages/status-text.js';
export { parseTimeout } from './messages/timeout.js';

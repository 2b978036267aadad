export { DeadlineWheel } from './deadlines.js';
export { GrpcChannel, type GrpcChannelOptions } from './client/grpc-channel.js';
export { GrpcCallError, type GrpcStream } from './client/grpc-stream.js';
export { createGrpcServer, type GrpcServer } from './server/grpc-server.js';
export { DEFAULT_GRPC_LIMITS, type GrpcLimits, grpcLimits } from './limits.js';
export { HTTP_SERVICE, parseTimeout } from './messages/metadata.js';
export type { HttpCall } from './server/server-call.js';

export { DeadlineWheel } from './deadlines.js';
export { GrpcCallError } from './dial/grpc-call-error.js';
export { type GrpcCallOptions, GrpcChannel, type GrpcChannelOptions } from './dial/grpc-channel.js';
export type { GrpcStream } from './dial/grpc-stream.js';
export { createGrpcServer, type GrpcServer, type GrpcServerOptions } from './grpc-server.js';
export { DEFAULT_GRPC_LIMITS, type GrpcLimits, grpcLimits } from './limits.js';
export { HTTP_SERVICE } from './metadata.js';
export type { HttpCall } from './server-call.js';
export { encodeStatusText } from './status-text.js';
export { parseTimeout } from './timeout.js';
// Ports and HTTP/1.1 are the room `net`; whoever imported them from here still may.
export {
  type BoundPort,
  canReusePort,
  DEFAULT_HTTP1_LIMITS,
  type Http1Handler,
  type Http1Limits,
  Http1Server,
  type Http1ServerOptions,
  type ListenAddress,
  ListenError,
  type ListenErrorCode,
  type OpenFiles,
  parseListenUrl,
  PortListener,
  type PortListenerOptions,
  type PortProtocols,
  type SocketTaker,
  type UpgradeHook,
} from '@conclave/sockets';

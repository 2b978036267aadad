/** A gRPC client. See README.md. */
export { GrpcChannel, type GrpcChannelOptions } from './grpc-channel.js';
export { GrpcCallError, GrpcStream } from './grpc-stream.js';
export { isRevokedRejection } from './client-connection.js';

export { AddressRule, type LookUp } from './address-rule.js';
export { type LocalCaller, type CallDone, callOnce } from './call-once.js';
export { cipherFault, cipherWarnings } from './cipher-suites.js';
export type { OpenFiles } from './descriptors.js';
export { dialSocket, dialTls, httpDialOptions } from './dial-socket.js';
export { dial, type DialUrl, type ParsedDialUrl, parseDialUrl } from './dial-url.js';
export {
  DEFAULT_HTTP1_LIMITS,
  type Http1Handler,
  type Http1Limits,
  Http1Server,
  type Http1ServerOptions,
  type UpgradeHook,
} from './http1-server.js';
export { closeWithHttpError } from './last-words.js';
export {
  type ListenAddress,
  ListenError,
  type ListenErrorCode,
  parseListenUrl,
} from './listen-url.js';
export { identify, identityOf } from './peer-identity.js';
export {
  type BoundPort,
  canReusePort,
  PortListener,
  type PortListenerOptions,
  type PortProtocols,
  type SocketTaker,
} from './port-listener.js';
export { Tls, TlsError, type TlsErrorCode, type TlsSettings } from './tls.js';
export { LOG_BURST, LOGS_PER_SECOND, TokenBucket } from './token-bucket.js';
export { urlFault } from './url-fault.js';
export { peerCertificate } from './verify-peer.js';

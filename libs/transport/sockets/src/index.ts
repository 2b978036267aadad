export { AddressRule, type LookUp } from './tls/address-rule.js';
export { type LocalCaller, type CallDone, callOnce } from './call-once.js';
export { cipherSuitesError, cipherWarnings } from './tls/cipher-suites.js';
export type { OpenFiles } from './descriptor-budget.js';
export {
  DialRace,
  type DialRaceOptions,
  type DialRacePorts,
  type Fallback,
  type Tunnel,
} from './dial-race.js';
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
export { closeWithHttpError } from './close-with-http-error.js';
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
  type SocketHandler,
} from './port-listener.js';
export { Tls, TlsError, type TlsErrorCode, type TlsSettings } from './tls/tls.js';
export { LOG_BURST, LOGS_PER_SECOND, TokenBucket } from './token-bucket.js';
export { memberUrlError } from './member-url.js';
export { matchesHost } from './x509/certificate-rules.js';
export { peerCertificate } from './tls/verify-peer.js';

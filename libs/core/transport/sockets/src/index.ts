export { chargeSocket } from './charge-socket.js';
export { AddressRule, PEER_NAME } from './tls/address-rule.js';
export { type LocalCaller, callOnce } from './call-once.js';
export { LocalCall } from './local-call.js';
export { cipherSuitesError, cipherWarnings } from './tls/cipher-suites.js';
export type { OpenFiles } from './descriptor-budget.js';
export {
  type BoundPort,
  CONNECTION_SETUP_MS,
  PortListener,
  canReusePort,
} from './port-listener.js';
export { DialRace, type DialRacePorts, type Fallback, type Tunnel } from './dial-race.js';
export { dialSocket, dialTls, httpDialOptions } from './dial-socket.js';
export { type DialUrl, parseDialUrl } from './dial-url.js';
export {
  type Http1Handler,
  Http1Server,
  type Http1ServerOptions,
  type UpgradeHook,
} from './http1-server.js';
export { closeWithHttpError } from './close-with-http-error.js';
export type { SocketCalls } from './listening-socket.js';
export { ListenError, memberUrlError, parseListenUrl } from './listen-url.js';
export { checkPemFile, readPemFile } from './x509/pem-file.js';
export { clientOriginOf } from './client-origin.js';
export { createInputScheduler } from './system-input.js';
export { identify, identityOf, remoteIp } from './peer-identity.js';
export {
  FileTooLargeError,
  SETTING_FILE_BYTES_MAX,
  readOpenSettingFile,
  readSettingFile,
} from './setting-file.js';
export { resolveSrv } from './resolve-srv.js';
export { defaultCertificates, trustHostStore } from './tls/host-store.js';
export { Tls, type TlsState } from './tls/tls.js';
export { LOG_BURST, LOGS_PER_SECOND, TokenBucket } from './token-bucket.js';
export { type Certificate, parseCertificate } from './x509/certificate.js';
export { type DerElement, DerReader, Tag, encodeDer, encodePem } from './x509/der.js';
export { matchesHost } from './x509/certificate-rules.js';
export { parseAnchors, verifyIssuers, verifyLeaf } from './x509/verify-chain.js';
export { peerCertificate } from './tls/verify-peer.js';

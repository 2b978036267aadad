/** Creates TLS certificates and revocation lists. See README.md. */
export {
  type CertificatePair,
  type CertificateSpec,
  createCa,
  createCertificate,
} from './certificate.js';
export type { Revocation } from './list-entries.js';
export { type FileContent, type PairFiles, settlePair } from './pair-switch.js';
export { readCertificate, writeFiles, writePair, writeFileAtomically } from './pair-files.js';
export { createPkcs12 } from './pkcs12.js';
export {
  PUBLISHED_LISTS_KEY,
  createRevocationList,
  lostRevocations,
  mergeRevocationLists,
  readRevocationList,
  signedSerials,
} from './revocation-list.js';
export { makeSelfSigned } from './self-signed.js';

/** Creates TLS certificates and revocation lists. See README.md. */
export {
  type CertificatePair,
  type CertificateWish,
  type CertificateSubject,
  makeAuthority,
  makeCertificate,
} from './certificate.js';
export { type PairFiles, readCertificate, readPair, writePair, writeWhole } from './pair-files.js';
export { type Revocation, makeRevocationList, readRevocationList } from './revocation-list.js';

/** Certificates and their keys: to read, check, hold and issue them. */
export {
  hasAuthority,
  holderFiles,
  ROOT_FILE,
  readAuthority,
  type StoredAuthority,
  writeAuthority,
  writeCertificates,
  writeKeyHolder,
} from './certificates/authority-files.ts'
export {
  type Certificate,
  certificatesPem,
  holderOf,
  identityOf,
  parseCertificate,
  parseCertificates,
  timeText,
} from './certificates/certificate.ts'
export { checkUse, hasIssued, trustedPath, validityError } from './certificates/chain.ts'
export { encode } from './certificates/der.ts'
export { CertificateError, type CertificateFault } from './certificates/faults.ts'
export {
  applyRevocationFile,
  type CredentialFiles,
  readCertificates,
  readKey,
  readKeyHolder,
  readPemOrDer,
} from './certificates/files.ts'
export { type CredentialState, HeldCredentials } from './certificates/held-credentials.ts'
export {
  BACKDATE_MS,
  type CertificateSubject,
  certifiedKeyOf,
  DAY_MS,
  IDENTITY_NAME,
  type IssueOptions,
  issueCertificate,
  issueKey,
  type KeyHolder,
  makeAuthority,
  makeRoot,
} from './certificates/issue.ts'
export { isSamePair, keyText, newKey, publicKeyOf } from './certificates/keys.ts'
export { isCertifiable, printable } from './certificates/names.ts'
export * from './certificates/pem.ts'
export { hasUniqueSerial, makeRevocationList, parseRevocationLists } from './certificates/revocation-list.ts'
export { FILE_POLL_SECONDS, readOwnCredentials, watchCredentials } from './certificates/watched-files.ts'
export type { CertifiedKey, Credentials } from './credentials.ts'
export { peerChainOf } from './tls/peer-chain.ts'

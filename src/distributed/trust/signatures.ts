/** Signed files: their signatures, and what these claim. */
export {
  CLAIMS_FORMAT,
  compareVersions,
  formatClaims,
  isVersion,
  type SignedClaims,
} from './signatures/claims.ts'
export {
  fitsComment,
  fitsContent,
  formatPublicKey,
  keyIdText,
  makeSignature,
  makeSignedChecksums,
  parseSignature,
  publicKeyWord,
  type SigningKey,
} from './signatures/minisign.ts'
export {
  CHECKSUMS_ENDING,
  formatFileList,
  LIST_ENDING,
  readPublicKey,
  readSignedFiles,
  SIGNATURE_ENDING,
  SIGNATURE_ENDINGS,
  SIGNED_BYTES_MAX,
  SIGNED_FILES_MAX,
  type SignedFiles,
  sha256,
} from './signatures/signed-files.ts'

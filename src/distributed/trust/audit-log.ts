/** The audit log: to write it, and to read and verify it. */
export {
  AUDIT_FILE_BYTES_MAX,
  type AuditEntry,
  entryHash,
  firstEntryOf,
  PROOFS,
  parseEntry,
} from './audit/entry.ts'
export { type AuditHead, AuditLog } from './audit/log.ts'
export {
  type AuditCopyFile,
  type AuditReport,
  type KnownHead,
  linesOfCopy,
  verifyAudit,
} from './audit/verify.ts'

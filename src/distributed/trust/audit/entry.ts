/**
 * The format of the audit log: files of JSON lines. Each entry has the hash of the one before it, and the node's
 * signature as its last field. Hash and signature cover the line without that field.
 * Each file states which older files must still exist. A copy with Windows line endings can still be verified.
 */
import { createHash } from 'node:crypto'
import { isChain } from '../../../node/control/signing/signed-request.ts'
import type { AuditAction, AuditProof, RequestSignature } from '../../../stack/transport/audit.ts'

export const AUDIT_FORMAT = 1
/** Largest size of one file, in bytes: its configured size, and one batch. */
export const AUDIT_FILE_BYTES_MAX = 512 * 1024 * 1024
export const PROOFS: readonly AuditProof[] = ['signed', 'tls', 'password', 'local', 'address', 'node']
/** Action of the first entry of each further file. Its `keptFrom` is the first entry that the node still has. */
export const ROTATED = 'audit.rotated'
const SIGNATURE_FIELD = ',"signature":"'
const NEWLINE = 0x0a

export interface AuditEntry extends AuditAction {
  readonly format: number
  /** Position in the log, from 1. */
  readonly number: number
  /** Time by the node's clock, in ISO 8601. */
  readonly time: string
  /** The log's owner, as `node:n1`. */
  readonly node: string
  readonly by: string
  readonly proof: AuditProof
  readonly request?: Omit<RequestSignature, 'chain'> & { readonly certificate: string }
  /** Number of the first entry that was written together with this one. */
  readonly batch: number
  /** Hash of the previous entry; empty in the first. */
  readonly previous: string
  /** The {@link chainId} of the node's certificate. */
  readonly certificate: string
  /** The certificates that this entry is the first in its file to use. */
  readonly chains?: readonly (readonly string[])[]
}

export interface ParsedEntry {
  readonly entry: AuditEntry
  /** The text that is signed and hashed. */
  readonly body: string
  readonly signature: string
}

export const entryHash = (body: string): string => createHash('sha256').update(body).digest('hex')
export const chainId = (chain: readonly string[]): string => entryHash(chain.join()).slice(0, 32)

export const signedLine = (body: string, signature: string): string =>
  `${body.slice(0, -1)}${SIGNATURE_FIELD}${signature}"}`

/** A file is named after its first entry. */
export const auditFileName = (first: number): string => `audit-${`${first}`.padStart(12, '0')}.jsonl`
export const parseAuditFileName = (name: string): number | null => {
  const digits = /^audit-(\d{12,15})\.jsonl$/.exec(name)?.[1]
  return digits === undefined ? null : Number(digits)
}

const areStrings = (...values: unknown[]): boolean => values.every(one => typeof one === 'string')

function isEntry({
  format,
  number,
  batch,
  time,
  node,
  by,
  proof,
  action,
  previous,
  certificate,
  chains = [],
  request,
  detail,
}: AuditEntry): boolean {
  return (
    [format, number, batch].every(one => Number.isSafeInteger(one) && one > 0) &&
    areStrings(time, node, by, action, previous, certificate) &&
    !Number.isNaN(Date.parse(time)) &&
    PROOFS.includes(proof) &&
    (detail === undefined || (typeof detail === 'object' && detail !== null)) &&
    chains.every(isChain) &&
    (request === undefined ||
      (areStrings(request.run, request.nonce, request.digest, request.signature, request.certificate) &&
        Number.isSafeInteger(request.atMs)))
  )
}

/** @returns null if the line is not an entry. Proves nothing: `verify.ts` does. */
export function parseEntry(line: string): ParsedEntry | null {
  const at = line.lastIndexOf(SIGNATURE_FIELD)
  if (at < 0 || !line.endsWith('"}')) return null
  const body = `${line.slice(0, at)}}`
  try {
    const entry = JSON.parse(body) as AuditEntry
    return isEntry(entry) ? { entry, body, signature: line.slice(at + SIGNATURE_FIELD.length, -2) } : null
  } catch {
    return null
  }
}

const utf8 = new TextDecoder()

/**
 * A line without the byte order mark and carriage return that a copy gets on Windows. No signature covers them.
 * Damaged bytes are not refused here: the check of the signature names their entry.
 */
const decodeLine = (line: Uint8Array): string => utf8.decode(line).replace(/\r$/, '')

/** The lines of a file. The last one may lack its line end. */
export function* linesIn(bytes: Buffer): Generator<string> {
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf(NEWLINE, at)
    yield decodeLine(bytes.subarray(at, end < 0 ? bytes.length : end))
    at = end < 0 ? bytes.length : end + 1
  }
}

/** @param end - offset just after a line end @returns that line */
export const lineBefore = (bytes: Buffer, end: number): string =>
  decodeLine(bytes.subarray(end < 2 ? 0 : bytes.lastIndexOf(NEWLINE, end - 2) + 1, Math.max(0, end - 1)))

/**
 * The length of the newest file without a write that a crash interrupted. Such a write lacks its end, or has holes of
 * zeros, and no entry of a later batch follows it. Its actions never began.
 * @param first - number of the file's first entry
 */
export function intactLength(bytes: Buffer, first: number): number {
  const end = bytes.lastIndexOf(NEWLINE) + 1
  const hole = bytes.indexOf(0)
  if (hole < 0 || hole >= end) return end
  const start = bytes.lastIndexOf(NEWLINE, hole) + 1
  const before = start === 0 ? first - 1 : parseEntry(lineBefore(bytes, start))?.entry.number
  if (before === undefined) return end
  for (const line of linesIn(bytes.subarray(start, end)))
    if ((parseEntry(line)?.entry.batch ?? 0) > before + 1) return end
  return start
}

/** Verifies a copy of an audit log with nothing but the root certificate, and names the first entry that is wrong. */

import {
  isSignatureOf,
  REQUEST_AGE_MS_MAX,
  statementOf,
} from '../../../node/control/signing/signed-request.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { AuditProof } from '../../../stack/transport/audit.ts'
import { type Certificate, identityOf, parseCertificate } from '../certificates/certificate.ts'
import { type CertificatePath, trustedPath, validityError } from '../certificates/chain.ts'
import { isListOf, type RevocationList } from '../certificates/revocation-list.ts'
import {
  AUDIT_FORMAT,
  type AuditEntry,
  chainId,
  entryHash,
  intactLength,
  linesIn,
  type ParsedEntry,
  PROOFS,
  parseAuditFileName,
  parseEntry,
  ROTATED,
} from './entry.ts'
import { revokedFromMs } from './revoked.ts'

export interface AuditCopyFile {
  /** The file's name, without its folder. */
  readonly name: string
  read(): Buffer
}

export interface AuditFault {
  readonly kind: 'altered' | 'removed' | 'reordered' | 'forged' | 'truncated'
  /** Number of the first entry that is wrong or missing. */
  readonly entry: number
  readonly text: string
  /** As `FILE:LINE`; null if the entry would lie before or after the copy. */
  readonly place: string | null
}

/** An entry that the verifier knows from elsewhere. */
export interface KnownHead {
  readonly number: number
  readonly hash: string
}

export interface AuditVerifyOptions {
  readonly roots: readonly Certificate[]
  readonly head?: KnownHead | undefined
  readonly revocations?: readonly RevocationList[]
  /** True if the files claim to be all that the node keeps. Missing old files are a fault then. */
  readonly isComplete: boolean
}

export interface AuditReport {
  /** The log's owner, as `node:n1`. */
  node: string | null
  /** Number of the first entry, and the last one that is proven; 0 if there is none. */
  first: number
  head: KnownHead
  /** Time of that last entry, in ISO 8601. */
  time: string | null
  /** Number of proven entries for each kind of evidence. */
  readonly proofs: Record<AuditProof, number>
  /** Number of actions that the node admits it could not record. */
  lost: number
  /** Number of entries that were signed outside the validity of the node's certificate. */
  lapsed: number
  /** Numbers of entries whose node or asker signed with a revoked certificate, before and after its revocation. */
  readonly revoked: { before: number; after: number; firstAfter: number | null }
  /** Size of an interrupted write at the end, in bytes. */
  tornBytes: number
  fault: AuditFault | null
}

export interface AuditLine {
  readonly location: string
  readonly parsed: ParsedEntry | null
}

/** Yields the lines of a copy. @returns the size of an interrupted write at its end, in bytes */
export function* linesOfCopy(files: readonly AuditCopyFile[]): Generator<AuditLine, number> {
  let tornBytes = 0
  for (const [at, { name, read }] of files.entries()) {
    const bytes = read()
    const length = at < files.length - 1 ? bytes.length : intactLength(bytes, parseAuditFileName(name) ?? 1)
    tornBytes = bytes.length - length
    let number = 0
    for (const line of linesIn(bytes.subarray(0, length)))
      yield { location: `${name}:${++number}`, parsed: parseEntry(line) }
  }
  return tornBytes
}

type Problem = readonly [kind: AuditFault['kind'], text: string]

const holderName = (path: CertificatePath): string => {
  const { kind, name } = identityOf(path[0]!)
  return `${kind}:${name}`
}

/** @throws StackError `ERR_BAD_ARGUMENT` for a revocation list of another authority; `ERR_NOT_SUPPORTED` */
export function verifyAudit(files: readonly AuditCopyFile[], options: AuditVerifyOptions): AuditReport {
  return new Verifier(files, options).run()
}

class Verifier {
  private readonly options: AuditVerifyOptions
  private readonly lines: Generator<AuditLine, number>
  /** The certificates so far, or the reason why the root does not vouch for them. */
  private readonly paths = new Map<string, CertificatePath | string>()
  /** For each of those certificates, the time from which it is revoked. */
  private readonly revokedMs = new Map<string, number>()
  /** Times of the recent signed requests, by their nonces. */
  private readonly nonces = new Map<string, number>()
  private expected: number | null
  private keptFrom = 1
  private readonly report: AuditReport = {
    node: null,
    first: 0,
    head: { number: 0, hash: '' },
    time: null,
    lost: 0,
    lapsed: 0,
    revoked: { before: 0, after: 0, firstAfter: null },
    tornBytes: 0,
    fault: null,
    proofs: Object.fromEntries(PROOFS.map(proof => [proof, 0])) as AuditReport['proofs'],
  }

  constructor(files: readonly AuditCopyFile[], options: AuditVerifyOptions) {
    this.options = options
    this.lines = linesOfCopy(files)
    this.expected = parseAuditFileName(files[0]?.name ?? '')
  }

  run(): AuditReport {
    const { report } = this
    for (let next = this.lines.next(); ; next = this.lines.next()) {
      if (next.done && report.first > 0) this.checkLists()
      if (next.done) return { ...report, tornBytes: next.value, fault: this.checkEnds() }
      const { location, parsed } = next.value
      const entry = this.expected ?? parsed?.entry.number ?? 1
      const problem =
        parsed === null
          ? this.foreignLineProblem(entry, 'it is not a valid entry')
          : this.checkEntry(parsed, entry)
      if (problem !== null)
        return { ...report, fault: { kind: problem[0], entry, text: problem[1], place: location } }
      this.accept(parsed!)
    }
  }

  /** A list that applies to no certificate would silently prove nothing. */
  private checkLists(): void {
    const authorities = [...this.paths.values()].flatMap(path => (typeof path === 'string' ? [] : path))
    const foreign = this.options.revocations?.find(list => !authorities.some(one => isListOf(list, one)))
    if (foreign !== undefined)
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        `the revocation list of "${foreign.issuer.text}" is not signed by a CA of this log`,
        {
          hint: "give the list of the node's own CA",
        },
      )
  }

  private countRevoked({ number, time, certificate, proof, request }: AuditEntry): void {
    const { revocations = [] } = this.options
    const { revoked } = this.report
    const signers = proof === 'signed' ? [certificate, request!.certificate] : [certificate]
    for (const id of signers)
      if (!this.revokedMs.has(id))
        this.revokedMs.set(id, revokedFromMs(this.paths.get(id) as CertificatePath, revocations))
    const fromMs = Math.min(...signers.map(id => this.revokedMs.get(id)!))
    if (Date.parse(time) >= fromMs) {
      revoked.after++
      revoked.firstAfter ??= number
    } else if (fromMs !== Number.POSITIVE_INFINITY) revoked.before++
  }

  private comesLater(number: number): boolean {
    for (const { parsed } of this.lines) if (parsed?.entry.number === number) return true
    return false
  }

  /** A line that the node did not write either replaces the real entry, or stands before it. */
  private foreignLineProblem(number: number, text: string): Problem {
    return this.comesLater(number) ? ['forged', `a line was inserted before it: ${text}`] : ['altered', text]
  }

  private checkEntry({ entry, body, signature }: ParsedEntry, expected: number): Problem | null {
    const { head, node } = this.report
    const follows = head.number === 0 ? expected > 1 || entry.previous === '' : entry.previous === head.hash
    if (entry.number !== expected) {
      if (follows && head.number > 0) return ['altered', `its number was changed to ${entry.number}`]
      if (entry.number < expected)
        return ['reordered', `entry ${entry.number} stands in its place, a second time`]
      if (this.comesLater(expected)) return ['reordered', `entry ${entry.number} stands before it`]
      return ['removed', `the next entry in the copy is ${entry.number}`]
    }
    for (const chain of entry.chains ?? []) this.paths.set(chainId(chain), this.verifyChain(chain))
    const path = this.paths.get(entry.certificate)
    if (path === undefined) return this.foreignLineProblem(expected, 'its certificate is not in the log')
    if (typeof path === 'string') return ['forged', `the root does not vouch for its signer: ${path}`]
    if (!isSignatureOf(path[0]!.publicKey, 'entry', body, signature))
      return this.foreignLineProblem(expected, "it does not fit the node's signature")
    if (entry.format !== AUDIT_FORMAT)
      throw new StackError('ERR_NOT_SUPPORTED', `entry ${expected} was written by a newer Putnext`, {
        hint: 'verify it with that version',
      })
    const signer = holderName(path)
    if (signer !== entry.node || signer !== (node ?? signer) || signer.startsWith('person:'))
      return ['forged', `it is signed by ${signer}, in the log of ${node ?? entry.node}`]
    if (!follows) return ['forged', "the node's key signed it, but it does not follow the entry before it"]
    const known = this.options.head
    if (known?.number === expected && known.hash !== entryHash(body))
      return [
        'forged',
        "it is not the known head: the log was written again with the node's key, here or earlier",
      ]
    return entry.proof === 'signed' ? this.checkRequest(entry) : null
  }

  private verifyChain(chain: readonly string[]): CertificatePath | string {
    try {
      return trustedPath(
        chain.map(der => parseCertificate(Buffer.from(der, 'base64'))),
        this.options.roots,
      )
    } catch (error) {
      if (error instanceof StackError) return error.message
      throw error
    }
  }

  /** The node's own key cannot make these checks pass. */
  private checkRequest(entry: AuditEntry): Problem | null {
    const { request, by } = entry
    const path = this.paths.get(request?.certificate ?? '')
    const forged = (text: string): Problem => ['forged', `it claims that ${by} signed it, but ${text}`]
    if (request === undefined || path === undefined) return forged('it has no such signature')
    if (typeof path === 'string') return forged(path)
    if (holderName(path) !== by) return forged(`the certificate is that of ${holderName(path)}`)
    if (
      !isSignatureOf(
        path[0]!.publicKey,
        'request',
        statementOf(entry.node, entry, request),
        request.signature,
      )
    )
      return forged('the signature does not fit this action')
    // The entry may have waited for the disk, so allow twice the age that the node accepts.
    const [timeMs, ageMs] = [Date.parse(entry.time), 2 * REQUEST_AGE_MS_MAX]
    if (Math.abs(timeMs - request.atMs) > ageMs) return forged('the request is from another time')
    // The node checked the ticket at some moment between these two.
    const lapse = validityError(path, request.atMs) && validityError(path, timeMs)
    if (lapse !== null) return forged(lapse.message)
    for (const [nonce, atMs] of this.nonces) {
      if (atMs >= timeMs - ageMs) break
      this.nonces.delete(nonce)
    }
    if (this.nonces.has(request.nonce)) return forged('the same request is in an earlier entry')
    this.nonces.set(request.nonce, request.atMs)
    return null
  }

  private accept({ entry, body }: ParsedEntry): void {
    const { report } = this
    report.first ||= entry.number
    Object.assign(report, {
      node: entry.node,
      time: entry.time,
      head: { number: entry.number, hash: entryHash(body) },
    })
    report.proofs[entry.proof]++
    this.countRevoked(entry)
    if (validityError(this.paths.get(entry.certificate) as CertificatePath, Date.parse(entry.time)) !== null)
      report.lapsed++
    if (entry.action === ROTATED) this.keptFrom = Number(entry.detail?.['keptFrom'])
    if (entry.action === 'audit.lost') report.lost += Number(entry.detail?.['entries'])
    this.expected = entry.number + 1
  }

  private checkEnds(): AuditFault | null {
    const { first, head } = this.report
    const { isComplete, head: known } = this.options
    const fault = (kind: AuditFault['kind'], entry: number, text: string): AuditFault => ({
      kind,
      entry,
      text,
      place: null,
    })
    if (first === 0) return fault('removed', this.expected ?? 1, 'the copy has no entries')
    if (isComplete && first > this.keptFrom)
      return fault('removed', this.keptFrom, `the node keeps it, but the copy begins with entry ${first}`)
    if (known !== undefined && known.number > head.number)
      return fault(
        'truncated',
        head.number + 1,
        `the copy ends before it, but the known head is entry ${known.number}`,
      )
    if (known !== undefined && known.number < first)
      return fault(
        'removed',
        known.number,
        `it is the known head, but the copy begins with entry ${first}: add the older files, or give a later head`,
      )
    return null
  }
}

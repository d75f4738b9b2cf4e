/** The decisions of an authority: codes, issuing and revocation. It changes the tables, and its caller saves them. */

import type { KeyObject } from 'node:crypto'
import {
  type Certificate,
  certificatesPem,
  identityOf,
  parseCertificates,
  quoteHolder,
} from '../../../../distributed/trust/certificates/certificate.ts'
import { checkUse, hasIssued, trustedPath } from '../../../../distributed/trust/certificates/chain.ts'
import {
  BACKDATE_MS,
  type CertificateSubject,
  issueCertificate,
  type KeyHolder,
} from '../../../../distributed/trust/certificates/issue.ts'
import { hasUniqueSerial } from '../../../../distributed/trust/certificates/revocation-list.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Random } from '../../../../stack/base/prng.ts'
import { timeText } from '../../../../stack/base/text/quantities.ts'
import type { AuditAsker } from '../../../../stack/transport/audit.ts'
import { bindingOfCode, makeCode } from './codes.ts'
import { isReplaced, recordAsLast, recordAsRevoked, revocationByName } from './last-certificate.ts'
import { canonicalSubject } from './policy.ts'
import type { AuthorityRecords, CertificateRecord, NodeGrant } from './records.ts'
import { RevocationAcks } from './revocation-acks.ts'
import { type ListReceipt, RevocationLists, type SignedList } from './revocation-lists.ts'

export const CODE_MS = 3_600_000
/**
 * Longest time by which the certificate of a user or a host starts early, in ms. Unlike a node, it is used at once. It
 * starts early by a sixth of its lifetime, and by at least a minute.
 */
const EARLY_MS_MAX = 3_600_000

/** The cause of a decision, as `account ID`; with its asker, if a user caused it. */
export type DecisionCause = string | { readonly cause: string; readonly asker: AuditAsker }

export interface IssuerSetup {
  readonly signer: KeyHolder
  readonly roots: readonly Certificate[]
  readonly records: AuthorityRecords
  readonly lifetimeMs: number
  readonly wallMs: () => number
  /** A clock that is never set, in ms. */
  readonly monotonicMs: () => number
  readonly random: Random
  /** Reports a decision, for the logs. */
  readonly report: (action: 'code' | 'joined' | 'issued' | 'revoked', text: string, by: DecisionCause) => void
}

export interface CertificateOrder extends CertificateSubject {
  /** The caller has checked that the holder has the private key. */
  readonly publicKey: KeyObject
  /** The authority's option `lifetime` by default. */
  readonly lifetimeMs?: number | undefined
}

export interface JoinCode extends NodeGrant {
  readonly code: string
  readonly untilMs: number
  /** The code as an External Account Binding, for other ACME clients. */
  readonly eabKid: string
  readonly eabHmacKey: string
}

export class Issuer {
  readonly setup: IssuerSetup
  readonly revocationAcks: RevocationAcks
  private readonly lists: RevocationLists
  /** The monotonic time at which the tables' running time was 0, in ms. */
  private readonly originMs: number

  constructor(setup: IssuerSetup) {
    const { signer, records, lifetimeMs } = setup
    this.setup = setup
    this.revocationAcks = new RevocationAcks(records)
    this.lists = new RevocationLists(signer, records)
    this.originMs = setup.monotonicMs() - records.runMs
    const pem = certificatesPem(signer.chain)
    if (!records.signers.has(pem)) records.changes++
    records.signers.add(pem)
    const nowMs = this.readClocks()
    for (const record of records.certificates.values())
      record.endRunMs ??= records.runMs + Math.max(lifetimeMs, record.untilMs - nowMs)
  }

  /** Brings the tables' running time up to date. @returns the time of day, in ms since 1970 */
  readClocks(): number {
    const { records, wallMs, monotonicMs } = this.setup
    records.runMs = Math.floor(monotonicMs() - this.originMs)
    return wallMs()
  }

  /** The reason why the clock cannot be right, or null. */
  clockFault(): StackError | null {
    const [{ fromMs }, nowMs] = [this.setup.signer.chain[0]!, this.setup.wallMs()]
    if (nowMs >= fromMs) return null
    const message = `the CA's clock reads ${timeText(nowMs)}, before its own certificate begins at ${timeText(fromMs)}`
    return new StackError('ERR_BUSY', message, { hint: "set the clock of the CA's machine" })
  }

  private recordOf(certificate: Certificate, account: string | null): CertificateRecord {
    const { hostNames: _, ...identity } = identityOf(certificate)
    this.readClocks()
    return {
      ...identity,
      names: [...certificate.dnsNames, ...certificate.addresses],
      account,
      revoked: null,
      endRunMs: this.setup.records.runMs + certificate.untilMs - certificate.fromMs - BACKDATE_MS,
    }
  }

  /** As `recordAsLast`. The time with which an earlier revocation of the node is listed may change. */
  private recordNode(name: string, certificate: Certificate): boolean {
    const { records, wallMs } = this.setup
    const before = records.nodes.get(name)?.earliestMs
    const replaces = recordAsLast(records, certificate, wallMs())
    const wasRevoked = records.certificatesOf('node', name).some(({ revoked }) => revoked !== null)
    if (wasRevoked && records.nodes.get(name)!.earliestMs !== before) this.lists.invalidate()
    return replaces
  }

  /** @throws StackError `ERR_ALREADY` if the name or an address belongs to a node */
  makeCode(wanted: NodeGrant, by: string, lifetimeMs = CODE_MS, replaces = false): JoinCode {
    const { records, wallMs, report } = this.setup
    const { name, groups } = wanted
    const names = [...new Set([name, ...wanted.names].flatMap(one => canonicalSubject(one) ?? []))]
    if (!replaces && records.certificatesOf('node', name).some(({ revoked }) => revoked === null))
      throw new StackError('ERR_ALREADY', `the node ${name} has joined already`, {
        hint: `to replace it, first run "putnext ca revoke node:${name}"`,
      })
    const claim = records.findNameConflict(names, wallMs(), name)
    if (claim !== null)
      throw new StackError('ERR_ALREADY', `${claim.name} belongs to the node ${claim.node}`, {
        hint: `choose another, or free it with "putnext ca revoke node:${claim.node}"`,
      })
    const code = makeCode()
    const { id, key } = bindingOfCode(code)
    const [grant, untilMs] = [{ name, groups, names }, wallMs() + lifetimeMs]
    records.addCode({ id, key, grant, untilMs, status: 'open', ...(replaces && { replaces }) }, wallMs())
    report('code', `${id} for node:${name}, groups [${groups.join(', ')}], names [${names.join(', ')}]`, by)
    return { ...grant, code, untilMs, eabKid: id, eabHmacKey: key }
  }

  /** @returns the certificate and the authority's @throws StackError `ERR_BAD_ARGUMENT`, `ERR_BUSY` */
  issue(order: CertificateOrder, by: DecisionCause, account: string | null = null): Certificate[] {
    const { signer, records, wallMs, random, report } = this.setup
    const [nowMs, lifetimeMs] = [wallMs(), order.lifetimeMs ?? this.setup.lifetimeMs]
    const fault = this.clockFault()
    if (fault !== null) throw fault
    const backdateMs =
      order.kind === 'node' ? BACKDATE_MS : Math.max(BACKDATE_MS, Math.min(EARLY_MS_MAX, lifetimeMs / 6))
    const chain = issueCertificate(signer, order.publicKey, order, { nowMs, random, lifetimeMs, backdateMs })
    const record = this.recordOf(chain[0]!, account)
    records.addCertificate(record, nowMs)
    if (record.kind === 'node') this.recordNode(record.name, chain[0]!)
    report(
      'issued',
      `${record.serial} to ${record.kind}:${record.name}, until ${timeText(record.untilMs)}`,
      by,
    )
    return chain
  }

  /**
   * Accepts a node's last certificate as the proof for its next one, even if it has expired. One that was issued by
   * hand becomes known in this way. The caller has checked that the node has the key.
   * @throws StackError `ERR_ACCESS`
   */
  admit(chain: readonly Certificate[]): NodeGrant {
    const { roots, records, wallMs } = this.setup
    const path = trustedPath(chain, roots)
    checkUse(path, 'client')
    const certificate = path[0]!
    const record = this.findRecord(certificate)
    const { kind, name, groups, names, revoked } = record
    if (kind !== 'node')
      throw new StackError(
        'ERR_ACCESS',
        `the certificate of ${quoteHolder(certificate)} is a ${kind}'s, not a node's`,
        {
          hint: 'only nodes renew with their certificate; make one with "putnext ca code NAME"',
        },
      )
    if (revoked !== null)
      throw new StackError('ERR_ACCESS', `the node ${name} was revoked at ${timeText(revoked.atMs)}`, {
        hint: `join again, with a new code from "putnext ca code ${name}"`,
      })
    // An earlier authority under the same root counts, for as long as it is valid.
    if (path.slice(1).some(({ untilMs }) => untilMs < wallMs()))
      throw new StackError('ERR_ACCESS', `the CA of the node ${name} has expired`, {
        hint: `revoke the node, and join again with a new code from "putnext ca code ${name}"`,
      })
    if (isReplaced(records, certificate, wallMs()))
      throw new StackError(
        'ERR_ACCESS',
        `the node ${name} has a later certificate, with another key, group or name`,
        {
          hint: `use that one; or revoke the node, and join again with a new code from "putnext ca code ${name}"`,
        },
      )
    if (!records.certificates.has(record.serial)) records.addCertificate(record, wallMs())
    // The node's accounts would go on ordering the former groups.
    if (this.recordNode(name, certificate)) records.withdraw(name)
    return { name, groups, names }
  }

  /** A node's certificate that is not in the table counts as revoked if the node was revoked after it was issued. */
  private findRecord(certificate: Certificate): CertificateRecord {
    const { records } = this.setup
    const record = this.recordOf(certificate, null)
    const known = records.certificates.get(record.serial)
    // Another authority under the same root may use the same serial number.
    if (known?.kind === record.kind && known.name === record.name) return known
    return record.kind === 'node' ? { ...record, revoked: revocationByName(records, certificate) } : record
  }

  /**
   * The record of a certificate, which may have been issued by hand, or by a former authority.
   * @param offered - the authorities that came with it
   * @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS`
   */
  recordFor(certificate: Certificate, ...offered: Certificate[]): CertificateRecord {
    const { signer, records, roots } = this.setup
    if (hasIssued(signer.chain[0]!, certificate)) return this.findRecord(certificate)
    const chains = [...[...records.signers].map(pem => parseCertificates(pem)), offered]
    const former = chains.find(([first]) => first !== undefined && hasIssued(first, certificate))
    if (former !== undefined && hasUniqueSerial(certificate) && !certificate.isAuthority)
      return this.findRecord(trustedPath([certificate, ...former], roots)[0]!)
    throw new StackError(
      'ERR_NOT_FOUND',
      `the certificate of ${quoteHolder(certificate)} is not from this CA`,
      {
        hint: '"putnext ca show FILE" names its issuer',
      },
    )
  }

  /**
   * Revokes certificates. Those of a node all have one key, so they are revoked together, with its codes and accounts.
   * @param reason - of RFC 5280 §5.3.1
   * @returns the records that were not revoked before
   */
  revoke(targets: readonly CertificateRecord[], reason: number, by: DecisionCause): CertificateRecord[] {
    const { records, report } = this.setup
    const atMs = this.readClocks()
    const valid = targets.filter(({ revoked }) => revoked === null)
    // No bound of a table may prevent a revocation.
    for (const record of valid) records.certificates.set(record.serial, record)
    const nodes = new Set(valid.filter(({ kind }) => kind === 'node').map(({ name }) => name))
    const all = new Set([...valid, ...[...nodes].flatMap(name => records.certificatesOf('node', name))])
    const revoked = [...all].filter(one => one.revoked === null)
    for (const name of nodes) records.withdraw(name)
    for (const record of revoked) recordAsRevoked(records, record, atMs, reason)
    records.changes++
    if (revoked.length > 0) {
      this.lists.invalidate()
      this.revocationAcks.expectReceipts()
    }
    for (const { serial, kind, name } of revoked) report('revoked', `${serial} of ${kind}:${name}`, by)
    return revoked
  }

  signedList(): SignedList {
    return this.lists.current(this.readClocks())
  }

  /**
   * Notes which lists a node holds. The caller has checked that the node has the key.
   * @throws StackError `ERR_ACCESS`
   */
  acceptReceipt(chain: readonly Certificate[], receipt: ListReceipt): void {
    const { roots, records, wallMs } = this.setup
    const [certificate, ...authorities] = trustedPath(chain, roots) as [Certificate, ...Certificate[]]
    const { keyHash } = this.setup.signer.chain[0]!
    // As for a renewal, an earlier authority counts only while it is valid.
    const hasLapsed =
      authorities[0]?.keyHash !== keyHash && authorities.some(({ untilMs }) => untilMs < wallMs())
    const { kind, name, revoked } = this.findRecord(certificate)
    if (kind !== 'node' || revoked !== null || hasLapsed || isReplaced(records, certificate, wallMs()))
      throw new StackError(
        'ERR_ACCESS',
        'only a node with its current certificate can confirm a revocation list',
      )
    if (this.lists.accept(receipt)) this.revocationAcks.confirm(name)
  }
}

/**
 * The tables that an authority keeps on its disk: codes, accounts and certificates. Time comes in as a value. A
 * certificate is forgotten only after the authority has itself run for its whole lifetime.
 */
import { isLoopback, parseAddress } from '../../../../stack/base/address/address.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { PeerIdentity } from '../../../../stack/transport/trust.ts'
import { nameCovers } from './policy.ts'

/** Bounds of the tables. Each kind of holder has its own, so that outsiders cannot keep nodes from renewing. */
export const CODES_MAX = 1_000
/** Most accounts of hosts. Beyond this, the oldest account without a certificate is dropped. */
export const HOST_ACCOUNTS_MAX = 2_000
export const CERTIFICATES_PER_KIND_MAX = 5_000
export const CERTIFICATES_PER_HOLDER_MAX = 250
/** Time for which a code is remembered after its end, to explain why it fails, in ms. */
const OLD_CODE_MS = 86_400_000
/** Running time for which a revoked certificate is remembered after its end, in case the clock is set back, in ms. */
const OLD_REVOCATION_MS = 30 * 86_400_000

/** The content of a node's certificates. */
export interface NodeGrant {
  readonly name: string
  readonly groups: readonly string[]
  /** DNS names and addresses. */
  readonly names: readonly string[]
}

export interface CodeRecord {
  readonly id: string
  readonly key: string
  readonly grant: NodeGrant
  readonly untilMs: number
  /**
   * Set for a machine that loses its key when it restarts: the node may have joined already. Its earlier certificates are
   * revoked only when the code is used, so a request for a code does not stop a running node.
   */
  readonly replaces?: boolean
  status: 'open' | 'used' | 'withdrawn'
}

/** A public key as a JSON Web Key (RFC 7517). */
export type Jwk = Readonly<Record<string, unknown>>

export interface AccountRecord {
  readonly id: string
  jwk: Jwk
  thumbprint: string
  contact: readonly string[]
  status: 'valid' | 'deactivated' | 'revoked'
  /** Null for a host, which proves each name by a challenge. */
  readonly grant: NodeGrant | null
  readonly boundBy: 'code' | 'certificate' | null
}

export interface CertificateRecord extends Omit<PeerIdentity, 'names'>, NodeGrant {
  /** ID of the account that ordered it. */
  readonly account: string | null
  revoked: { readonly atMs: number; readonly reason: number } | null
  /** The {@link AuthorityRecords.runMs} by which its whole lifetime has passed. Files up to 0.6.0 lack it. */
  endRunMs?: number
  /** For a node that was revoked by a clock behind that of an earlier issue: a time after that issue, in ms since 1970. */
  coversMs?: number
}

/** A record as commands show it. */
export type ShownCertificate = Omit<CertificateRecord, 'account' | 'endRunMs' | 'coversMs'>

export function toShownCertificate(record: CertificateRecord): ShownCertificate {
  const { account: _account, endRunMs: _end, coversMs: _covers, ...shown } = record
  return shown
}

/** Whether a node has confirmed the latest revocation; `never` if it has not confirmed any list so far. */
export type ReceiptState = 'given' | 'owed' | 'never'

/** The key, groups and names that a node may renew. All its renewals have the same `content`, a hash of them. */
export interface NodeRecord {
  readonly name: string
  readonly content: string
  /** Time of issue of the first certificate with this content, in ms since 1970. */
  readonly sinceMs: number
  /** Earlier contents, the oldest first, each with the time at which it was replaced. */
  readonly replaced: readonly { readonly content: string; readonly atMs: number }[]
  /**
   * Earliest time of issue of a certificate with this content since the node was last revoked, and latest one of any
   * certificate of the node, in ms since 1970. Files up to 0.6.0 lack them.
   */
  readonly earliestMs?: number | undefined
  readonly latestMs?: number
}

export interface SavedRecords {
  readonly codes: readonly CodeRecord[]
  readonly accounts: readonly AccountRecord[]
  readonly certificates: readonly CertificateRecord[]
  /** Files of 0.3.0 lack these two. */
  readonly nodes?: readonly NodeRecord[]
  readonly signers?: readonly string[]
  /** Files up to 0.6.0 lack these three. */
  readonly listNumber?: string
  readonly runMs?: number
  readonly receipts?: readonly (readonly [node: string, state: ReceiptState])[]
}

const tableFullError = (message: string, hint: string): StackError =>
  new StackError('ERR_BUSY', message, { hint })

/** Every machine has these, so they identify no node. */
function isLocal(name: string): boolean {
  const address = parseAddress(name)
  return address === null ? name === 'localhost' : isLoopback(address)
}

/** Each table has its oldest record first. Code that changes a record increments {@link changes}. */
export class AuthorityRecords {
  readonly codes: Map<string, CodeRecord>
  readonly accounts: Map<string, AccountRecord>
  readonly certificates: Map<string, CertificateRecord>
  /** By name. Each also has a record in {@link certificates}, so {@link CERTIFICATES_PER_KIND_MAX} bounds them. */
  readonly nodes: Map<string, NodeRecord>
  /** The chain of each authority that has run with these tables, as PEM. */
  readonly signers: Set<string>
  /** By the node's name; bounded as {@link nodes} is. */
  readonly receipts: Map<string, ReceiptState>
  /** Highest number of a revocation list that is known to exist. */
  listNumber: bigint
  /** Time for which authorities have run with these tables, in ms. Setting the clock does not change it. */
  runMs: number
  changes = 0

  constructor({
    codes = [],
    accounts = [],
    certificates = [],
    nodes = [],
    signers,
    receipts,
    listNumber = '0',
    runMs = 0,
  }: Partial<SavedRecords> = {}) {
    this.codes = new Map(codes.map(one => [one.id, one]))
    this.accounts = new Map(accounts.map(one => [one.id, one]))
    this.certificates = new Map(certificates.map(one => [one.serial, one]))
    this.nodes = new Map(nodes.map(one => [one.name, one]))
    this.signers = new Set(signers)
    this.receipts = new Map(receipts)
    this.listNumber = BigInt(listNumber)
    this.runMs = runMs
  }

  toJSON(): SavedRecords {
    return {
      codes: [...this.codes.values()],
      accounts: [...this.accounts.values()],
      certificates: [...this.certificates.values()],
      nodes: [...this.nodes.values()],
      signers: [...this.signers],
      receipts: [...this.receipts],
      listNumber: String(this.listNumber),
      runMs: this.runMs,
    }
  }

  /** Whether a certificate has expired even if the clock is ahead. */
  isExpired({ untilMs, endRunMs = 0 }: CertificateRecord, nowMs: number): boolean {
    return untilMs < nowMs && endRunMs <= this.runMs
  }

  /** The names of the nodes that have a certificate which is not revoked. */
  admittedNodes(): Set<string> {
    const all = [...this.certificates.values()]
    return new Set(
      all.flatMap(({ kind, name, revoked }) => (kind === 'node' && revoked === null ? name : [])),
    )
  }

  openCodes(nowMs: number): CodeRecord[] {
    return [...this.codes.values()].filter(({ status, untilMs }) => status === 'open' && nowMs < untilMs)
  }

  certificatesOf(kind: PeerIdentity['kind'], name: string): CertificateRecord[] {
    return [...this.certificates.values()].filter(one => one.kind === kind && one.name === name)
  }

  accountWith(thumbprint: string): AccountRecord | undefined {
    return [...this.accounts.values()].find(one => one.thumbprint === thumbprint)
  }

  /** Finds a node, other than `except`, that has or was promised one of these names and addresses. */
  findNameConflict(
    names: readonly string[],
    nowMs: number,
    except?: string,
  ): { name: string; node: string } | null {
    const grants = [
      ...[...this.certificates.values()].filter(({ kind, revoked }) => kind === 'node' && revoked === null),
      ...[...this.accounts.values()].flatMap(({ grant, status }) => (status === 'valid' && grant) || []),
      ...this.openCodes(nowMs).map(({ grant }) => grant),
    ].filter(grant => grant.name !== except)
    for (const name of names.filter(one => !isLocal(one))) {
      const owner = grants.find(grant =>
        grant.names.some(its => nameCovers(name, its) || nameCovers(its, name)),
      )
      if (owner !== undefined) return { name, node: owner.name }
    }
    return null
  }

  /** Ends a node's open codes and its accounts. @returns whether it had any */
  withdraw(node: string): boolean {
    const codes = [...this.codes.values()].filter(one => one.grant.name === node && one.status === 'open')
    const accounts = [...this.accounts.values()].filter(
      one => one.grant?.name === node && one.status === 'valid',
    )
    for (const code of codes) code.status = 'withdrawn'
    for (const account of accounts) account.status = 'revoked'
    this.changes++
    return codes.length + accounts.length > 0
  }

  /** Replaces the node's earlier codes and accounts. @throws StackError `ERR_BUSY` */
  addCode(code: CodeRecord, nowMs: number): void {
    if (this.openCodes(nowMs).length >= CODES_MAX)
      throw tableFullError(`${CODES_MAX} codes are open`, 'wait until some are used or expire')
    for (const { id, status, untilMs } of this.codes.values()) {
      const isSpent = status !== 'open' || untilMs <= nowMs
      if (isSpent && (this.codes.size >= CODES_MAX || untilMs + OLD_CODE_MS < nowMs)) this.codes.delete(id)
    }
    this.withdraw(code.grant.name)
    this.codes.set(code.id, code)
  }

  /** A node keeps its newest account of each binding. @throws StackError `ERR_BUSY` */
  addAccount(account: AccountRecord): void {
    const { grant, boundBy } = account
    const sameBinding = [...this.accounts.values()].filter(
      one => one.boundBy === boundBy && one.grant?.name === grant?.name,
    )
    if (sameBinding.length >= (grant === null ? HOST_ACCOUNTS_MAX : 1)) {
      const inUse = new Set([...this.certificates.values()].map(one => one.account))
      const idle = sameBinding.find(({ id }) => grant !== null || !inUse.has(id))
      if (idle === undefined)
        throw tableFullError(
          `${HOST_ACCOUNTS_MAX} accounts have certificates`,
          'use one account for several names',
        )
      this.accounts.delete(idle.id)
    }
    this.accounts.set(account.id, account)
    this.changes++
  }

  /** @throws StackError `ERR_BUSY` */
  addCertificate(record: CertificateRecord, nowMs: number): void {
    this.prune(one => {
      const retentionMs = one.revoked === null || one.kind === 'node' ? 0 : OLD_REVOCATION_MS
      return one.untilMs < nowMs && (one.endRunMs ?? 0) + retentionMs <= this.runMs
    })
    if (this.refusalOf(record) !== null) this.makeRoom(record, nowMs)
    const refusal = this.refusalOf(record)
    if (refusal !== null) throw refusal
    this.certificates.set(record.serial, record)
    this.changes++
  }

  private refusalOf({ kind, name }: CertificateRecord): StackError | null {
    const sameKind = [...this.certificates.values()].filter(one => one.kind === kind)
    const own = sameKind.filter(one => one.name === name)
    const hint = 'wait until some expire'
    if (own.length >= CERTIFICATES_PER_HOLDER_MAX)
      return tableFullError(`the ${kind} ${name} has ${CERTIFICATES_PER_HOLDER_MAX} certificates`, hint)
    // A known node may always renew.
    if (sameKind.length >= CERTIFICATES_PER_KIND_MAX && !(kind === 'node' && own.length > 0))
      return tableFullError(`the CA has ${CERTIFICATES_PER_KIND_MAX} certificates of the kind ${kind}`, hint)
    return null
  }

  /** In a full table, the clock alone ends a certificate, unless it is revoked. */
  private makeRoom({ kind, name, untilMs }: CertificateRecord, nowMs: number): void {
    this.prune(
      one => one.kind === kind && (one.revoked === null ? one.untilMs < nowMs : this.isExpired(one, nowMs)),
    )
    if (kind !== 'node') return
    // Those from a clock that was ahead must not keep a node from renewing. A revocation covers them by the node's name.
    const ahead = this.certificatesOf(kind, name).filter(one => one.revoked === null && one.untilMs > untilMs)
    if (ahead.length > 1) this.certificates.delete(ahead.at(-1)!.serial)
  }

  /** Keeps each node's last certificate, which reserves its addresses, and its last revoked one. */
  private prune(isOld: (record: CertificateRecord) => boolean): void {
    const seen = new Set<string>()
    for (const record of [...this.certificates.values()].reverse()) {
      const { kind, name, serial, revoked } = record
      const key = `${kind} ${name} ${revoked === null}`
      if (isOld(record) && (kind !== 'node' || seen.has(key))) this.certificates.delete(serial)
      seen.add(key)
    }
  }
}

/**
 * Keeps a node's certificate and its revocation list current, for as long as the node runs. Revocations must arrive
 * whatever the clocks say, so the node ignores the dates of the CA node's certificate when it fetches a list or renews.
 * Lists and certificates are signed, so the holder of an expired certificate can only withhold them. After an answer
 * from such a server, the node asks again within a minute.
 */

import { type Certificate, identityOf } from '../../../../../distributed/trust/certificates/certificate.ts'
import { trustedPath } from '../../../../../distributed/trust/certificates/chain.ts'
import { applyRevocationFile, readKeyHolder } from '../../../../../distributed/trust/certificates/files.ts'
import type { HeldCredentials } from '../../../../../distributed/trust/certificates/held-credentials.ts'
import {
  BACKDATE_MS,
  certifiedKeyOf,
  type KeyHolder,
} from '../../../../../distributed/trust/certificates/issue.ts'
import { listsPem } from '../../../../../distributed/trust/certificates/issuer-lists.ts'
import { isSamePair } from '../../../../../distributed/trust/certificates/keys.ts'
import type { CertifiedKey } from '../../../../../distributed/trust/credentials.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { timeText } from '../../../../../stack/base/text/quantities.ts'
import type { Runtime } from '../../../../../stack/streams/runtime.ts'
import { type ListReceipt, receiptFor } from '../revocation-lists.ts'
import { RepeatedJob } from './repeated-job.ts'
import { CertificateRotation, type Clocks } from './rotation.ts'

/** Difference between two clocks that certificates tolerate, in ms. */
const SKEW_MS = BACKDATE_MS
/** Longest pause between fetches while the clocks differ by more, in ms. The list's reply shows their correction. */
const SKEWED_REFRESH_MS = 60_000

export interface FetchedList {
  /** The revocation list with its signer's certificate. */
  readonly pem: string
  /** Time until it should be fetched again, in ms. */
  readonly refreshMs: number
  /** The authority's time of day, in ms since 1970; null if its reply has no date. */
  readonly nowMs: number | null
}

/** An authority, on this node or on another. */
export interface CertificateSource {
  /** Registers a certificate with the authority, which has no record of one that was issued by hand. */
  register(holder: KeyHolder): Promise<void>
  /** @returns a new certificate for the same key, followed by the authority's */
  renew(holder: KeyHolder): Promise<Certificate[]>
  revocations(): Promise<FetchedList>
  /** Reports which revocation lists the node holds. */
  confirm(holder: KeyHolder, receipt: ListReceipt): Promise<void>
}

/** Writes the files that the node reads at its next start. */
export interface RenewalFiles {
  /** Writes the certificate that the credentials now have. */
  saveCertificate(): void
  saveRevocations(pem: string): void
}

/** The chain of the last certificate that the authority is known to have seen. */
export interface RegisteredChain {
  chain: string | null
}

/** A certificate that the node does not present yet. It is not saved: after a restart, the node orders another. */
interface WaitingCertificate {
  readonly chain: readonly Certificate[]
  /** The key that it is to replace. */
  readonly replaces: CertifiedKey
  /** Monotonic time of the last order, and the lead of the authority's clock over the node's at that time, in ms. */
  readonly orderedMs: number
  readonly skewMs: number
}

export class Renewal {
  private readonly runtime: Runtime
  private readonly credentials: HeldCredentials
  private readonly source: CertificateSource
  private readonly files: RenewalFiles | null
  private readonly renewing: RepeatedJob
  private readonly fetching: RepeatedJob
  private readonly rotation: CertificateRotation
  private readonly registered: RegisteredChain
  private parsed: { readonly own: CertifiedKey; readonly holder: KeyHolder } | null = null
  private waiting: WaitingCertificate | null = null
  /** The authority's time of day less the monotonic time, in ms; null if it is not known. */
  private authorityOffsetMs: number | null = null
  private isSkewed = false
  private lastList = ''
  private savedLists = ''
  private confirmedList = ''

  constructor(
    runtime: Runtime,
    credentials: HeldCredentials,
    source: CertificateSource,
    files: RenewalFiles | null,
    registered: RegisteredChain = { chain: null },
  ) {
    this.registered = registered
    this.runtime = runtime
    this.credentials = credentials
    this.source = source
    this.files = files
    // The share differs from node to node, to spread the load.
    this.rotation = new CertificateRotation(1 / 2 + runtime.random.unit() / 6)
    this.renewing = new RepeatedJob(runtime, 'trust.not-renewed', () => this.renewIfDue())
    this.fetching = new RepeatedJob(runtime, 'trust.no-revocations', () => this.fetchList())
  }

  /** Resolves after the first attempt, and never rejects. */
  async start(): Promise<void> {
    await Promise.all([this.renewing.run(), this.fetching.run()])
  }

  /** Fetches the revocation list before it is due. */
  refresh(): void {
    void this.fetching.run()
  }

  stop(): void {
    this.renewing.stop()
    this.fetching.stop()
  }

  private get holder(): KeyHolder {
    const own = this.credentials.own!
    if (this.parsed?.own !== own) this.parsed = { own, holder: readKeyHolder(own.chain, own.key) }
    return this.parsed.holder
  }

  private get monotonicMs(): number {
    return this.runtime.clock.now() / 1_000
  }

  private get clocks(): Clocks {
    const { authorityOffsetMs } = this
    const ownMs = this.runtime.wallMs()
    return { ownMs, authorityMs: authorityOffsetMs === null ? ownMs : this.monotonicMs + authorityOffsetMs }
  }

  private get skewMs(): number {
    const { ownMs, authorityMs } = this.clocks
    return authorityMs - ownMs
  }

  private async renewIfDue(): Promise<number> {
    const { holder, rotation: succession, credentials } = this
    const [own, current] = [credentials.own!, holder.chain[0]!]
    const isDue = succession.isDue(current, this.clocks)
    // The files may have been replaced by hand, or a clock may have been set.
    if (!isDue || this.waiting?.replaces !== own) this.waiting = null
    // Before the order too, so that an authority that is down does not hold up the certificate that waits.
    this.installIfReady()
    if (credentials.own === own && isDue && this.needsOrder(current)) await this.order(own, holder)
    this.installIfReady()
    if (credentials.own === own && !isDue && this.registered.chain !== own.chain) {
      await this.source.register(holder)
      this.registered.chain = own.chain
    }
    return succession.reviewMs(this.holder.chain[0]!, this.waiting?.chain[0] ?? null)
  }

  private needsOrder(current: Certificate): boolean {
    const { waiting, rotation: succession } = this
    if (waiting === null) return true
    if (succession.isGood(current, waiting.chain[0]!, this.clocks)) return false
    const pauseMs = succession.orderPauseMs(current, waiting.chain[0]!, this.clocks)
    return this.monotonicMs - waiting.orderedMs >= pauseMs || Math.abs(this.skewMs - waiting.skewMs) > SKEW_MS
  }

  private async order(own: CertifiedKey, holder: KeyHolder): Promise<void> {
    const ordered = await this.source.renew(holder)
    const next = trustedPath(ordered, this.credentials.rootCertificates)[0]!
    const current = holder.chain[0]!
    if (!isSamePair(next.publicKey, holder.key))
      throw new StackError('ERR_PROTOCOL', 'the CA certified another key')
    // An impostor could pass the node's request on to the real authority, as its own.
    const [was, is] = [identityOf(current), identityOf(next)]
    if (is.kind !== was.kind || is.name !== was.name)
      throw new StackError('ERR_PROTOCOL', `the CA certified ${is.kind}:${is.name} in place of this node`)
    const { waiting, rotation: succession, clocks } = this
    const keeps = waiting !== null && succession.isSooner(current, waiting.chain[0]!, ordered[0]!, clocks)
    const chain = keeps ? waiting.chain : ordered
    this.waiting = { chain, replaces: own, orderedMs: this.monotonicMs, skewMs: this.skewMs }
    const { fromMs, untilMs } = chain[0]!
    if (waiting === null && !succession.isGood(current, chain[0]!, clocks))
      this.runtime.event(
        'warn',
        'trust.not-renewed',
        `the new certificate is valid from ${timeText(fromMs)} to ${timeText(untilMs)}, and it is ${timeText(clocks.ownMs)} here; check the clocks of this machine and of the CA`,
      )
  }

  private installIfReady(): void {
    const { waiting, holder, credentials } = this
    if (waiting === null || waiting.replaces !== credentials.own) return
    const { chain } = waiting
    if (!this.rotation.isReady(holder.chain[0]!, chain[0]!, this.clocks)) return
    this.waiting = null
    credentials.own = certifiedKeyOf({ key: holder.key, chain })
    this.registered.chain = credentials.own.chain
    this.runtime.event('info', 'trust.renewed', `certified until ${timeText(chain[0]!.untilMs)}`)
    this.save(files => files.saveCertificate())
  }

  private async fetchList(): Promise<number> {
    const { pem, refreshMs, nowMs } = await this.source.revocations()
    this.noteAuthorityTime(nowMs)
    try {
      if (pem !== this.lastList) this.applyList(pem)
    } finally {
      // Also for a list that was refused as too old: the authority then makes one with a higher number.
      if (pem !== this.confirmedList) await this.confirm(pem)
    }
    const pauseMs = this.isSkewed ? Math.min(refreshMs, SKEWED_REFRESH_MS) : refreshMs
    return pauseMs * (1 - this.runtime.random.unit() / 4)
  }

  private applyList(pem: string): void {
    const { credentials } = this
    try {
      applyRevocationFile(credentials, pem)
      this.lastList = pem
    } finally {
      // A list that is refused as too old may still have added revocations.
      const lists = listsPem(credentials.issuerLists.values()) || this.lastList
      if (lists !== this.savedLists) this.save(files => files.saveRevocations(lists))
      this.savedLists = lists
    }
  }

  private noteAuthorityTime(nowMs: number | null): void {
    this.authorityOffsetMs = nowMs === null ? null : nowMs - this.monotonicMs
    const { skewMs, isSkewed: wasSkewed } = this
    this.isSkewed = Math.abs(skewMs) > SKEW_MS
    if (!this.isSkewed || wasSkewed) return
    const lead = `${Math.round(Math.abs(skewMs) / 1_000)} s ${skewMs > 0 ? 'ahead of' : 'behind'}`
    this.runtime.event(
      'warn',
      'trust.clock-skew',
      `the CA's clock is ${lead} this machine's; set the wrong one`,
    )
  }

  private async confirm(pem: string): Promise<void> {
    const isApplied = pem === this.lastList
    const receipt = receiptFor(pem, isApplied, this.credentials.state.lists)
    await this.source.confirm(this.holder, receipt).catch((error: StackError) => {
      // A node that is revoked still follows the list.
      if (error.code !== 'ERR_ACCESS') throw error
    })
    if (isApplied) this.confirmedList = pem
  }

  /** A node whose files are read-only goes on with what it has in memory. */
  private save(write: (files: RenewalFiles) => void): void {
    try {
      if (this.files !== null) write(this.files)
    } catch (error) {
      this.runtime.event('warn', 'trust.not-saved', (error as Error).message)
    }
  }
}

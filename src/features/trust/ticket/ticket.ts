/** A user's credentials: the ticket, and the revocation list that is kept with it. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { signCalls } from '../../../distributed/trust/audit/call-signer.ts'
import type { Certificate } from '../../../distributed/trust/certificates/certificate.ts'
import { CertificateError, type CertificateFault } from '../../../distributed/trust/certificates/faults.ts'
import {
  applyRevocationFile,
  readCertificates,
  readKey,
  readPemOrDer,
} from '../../../distributed/trust/certificates/files.ts'
import { HeldCredentials } from '../../../distributed/trust/certificates/held-credentials.ts'
import { certifiedKeyOf } from '../../../distributed/trust/certificates/issue.ts'
import { isSamePair } from '../../../distributed/trust/certificates/keys.ts'
import { enableTrust } from '../../../distributed/trust/tls/enable.ts'
import type { TicketPaths } from '../../../node/control/signing/ticket-paths.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { replaceFile } from '../../../stack/host/file/write-file.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import { findAuditedCall } from '../../audit/calls.ts'

export interface CheckedTicket {
  readonly identity: PeerIdentity
  readonly chain: readonly Certificate[]
  readonly credentials: HeldCredentials
}

const LOGIN_HINT = 'log in again: "putnext login"'
const FOREIGN: readonly CertificateFault[] = [
  ...(['unknown-root', 'unknown-issuer', 'other-root'] as const),
  ...(['self-signed', 'missing-intermediate'] as const),
]

/** @throws StackError `ERR_ACCESS`, with a message for each fault */
export function readTicket(paths: TicketPaths): CheckedTicket {
  const refusal = (fault: string, hint = LOGIN_HINT): StackError =>
    new StackError('ERR_ACCESS', `the ticket in ${paths.ticket} ${fault}`, { hint })
  const unusable = (error: unknown): unknown =>
    error instanceof StackError && error.code !== 'ERR_ACCESS'
      ? refusal(`cannot be used: ${error.message}`)
      : error
  try {
    const chain = readCertificates(paths.ticket)
    const isKeyless = !String(readPemOrDer(paths.ticket)).includes('PRIVATE KEY')
    const bound = 'a ticket works only with the key that its login made: get your own with "putnext login"'
    if (isKeyless) throw refusal('has no private key', bound)
    const key = readKey(paths.ticket)
    const own = certifiedKeyOf({ key, chain })
    const credentials = new HeldCredentials({ roots: readCertificates(paths.root), own, wallMs: Date.now })
    const identity = credentials.verify(
      chain.map(({ der }) => der),
      'client',
    )
    if (!isSamePair(chain[0]!.publicKey, key)) throw refusal('belongs to another key', bound)
    return { identity, chain, credentials }
  } catch (error) {
    if (!(error instanceof CertificateError)) throw unusable(error)
    if (error.fault === 'bad-signature') throw refusal('was altered: its signature does not fit its content')
    if (!FOREIGN.includes(error.fault)) throw error
    throw refusal(
      `is from a foreign CA, which is not below the root in ${paths.root}`,
      'log in at your own CA: "putnext login ADDRESS --root FINGERPRINT"',
    )
  }
}

/** Time between two fetches until the authority has named its own, and the shortest such time, in ms. */
const REFRESH_MS = 60_000
const REFRESH_MS_MIN = 1_000
/** Longest time by which a fetch delays a command, in ms. */
const FETCH_MS = 3_000

interface FetchedList {
  readonly pem: string
  readonly refreshMs: number
}

/**
 * The revocation list of a user's commands. It is kept beside the ticket, and fetched as often as nodes fetch it.
 * While the authority cannot be reached, the last list stays in force: an outage must not lock operators out.
 */
export class CachedRevocations {
  private readonly paths: TicketPaths
  private readonly credentials: HeldCredentials
  private triedMs = 0
  private refreshMs = REFRESH_MS
  private unsaved: string | null = null
  /** Why the kept list cannot be used, until a fetched one replaces it. */
  private fault: string | null = null

  private constructor(paths: TicketPaths, credentials: HeldCredentials) {
    this.paths = paths
    this.credentials = credentials
  }

  /** Applies the kept list to `credentials`. */
  static load(paths: TicketPaths, credentials: HeldCredentials): CachedRevocations {
    const cached = new CachedRevocations(paths, credentials)
    try {
      if (existsSync(paths.revoked)) applyRevocationFile(credentials, paths.revoked)
    } catch (error) {
      cached.fault = (error as Error).message
    }
    return cached
  }

  /**
   * Fetches the list if it is due, and from then on in the background, until `signal` aborts.
   * @throws StackError `ERR_ACCESS` if the kept list is unusable and cannot be replaced
   */
  async follow(signal: AbortSignal): Promise<void> {
    if (this.fault === null) this.readLastAttempt()
    await this.refresh(signal)
    if (this.fault !== null)
      throw new StackError('ERR_ACCESS', `the revocation list cannot be used: ${this.fault}`, {
        hint: `log in again: "putnext login"; or delete ${this.paths.revoked}`,
      })
  }

  private async refresh(signal: AbortSignal): Promise<void> {
    if (signal.aborted || !existsSync(this.paths.login)) return
    // A clock that was set back must not postpone the fetch.
    if (Date.now() < this.triedMs || Date.now() >= this.triedMs + this.refreshMs) {
      await this.fetch(signal, FETCH_MS)
      if (signal.aborted) return
      this.save()
    }
    const pauseMs = Math.max(0, this.triedMs + this.refreshMs - Date.now())
    setTimeout(() => void this.refresh(signal), pauseMs).unref()
  }

  private readLastAttempt(): void {
    try {
      const { version, triedMs, refreshMs } = JSON.parse(readFileSync(this.paths.fetched, 'utf8'))
      if (version !== 1 || !Number.isFinite(triedMs) || !(refreshMs >= REFRESH_MS_MIN)) return
      this.triedMs = triedMs
      this.refreshMs = refreshMs
    } catch {
      // The list is due, then.
    }
  }

  /** Asks the authority of the last login. @returns the reason if that fails */
  async fetch(signal: AbortSignal, waitMs?: number): Promise<string | null> {
    const [{ callAuthority }, { loginServer }] = await Promise.all([
      import('./last-login.ts'),
      import('../service/authority/client/login.ts'),
    ])
    const failure = await callAuthority(
      this.paths,
      signal,
      async (sockets, url, deadline) =>
        this.apply(await loginServer(sockets, url, this.credentials, deadline).revocations()),
      waitMs,
    )
    this.triedMs = Date.now()
    return failure
  }

  /**
   * Applies the list of a server that is about to get a password. A revoked node could replay one from before its
   * revocation, so an old list is refused.
   * @throws StackError `ERR_ACCESS`
   */
  applyCurrent(list: FetchedList): void {
    const refusal = (reason: string): StackError =>
      new StackError('ERR_ACCESS', `the server's revocation list is refused: ${reason}`, {
        hint: `check the address, since a revoked node may pose as the CA. If a clock was wrong, set it and delete ${this.paths.revoked}`,
      })
    try {
      this.apply(list, 'it')
    } catch (error) {
      throw refusal((error as Error).message)
    }
    const lists = [...this.credentials.state.lists.values()]
    if (lists.every(({ nextMs }) => (nextMs ?? 0) < Date.now())) throw refusal('it is out of date')
  }

  private apply({ pem, refreshMs }: FetchedList, name?: string): void {
    applyRevocationFile(this.credentials, pem, name)
    this.unsaved = pem
    this.fault = null
    this.triedMs = Date.now()
    this.refreshMs = Math.max(refreshMs, REFRESH_MS_MIN)
  }

  /** Also records a failed attempt, so that the next commands do not wait for the authority again. */
  save(): void {
    const { paths, triedMs, refreshMs, unsaved } = this
    this.unsaved = null
    try {
      if (unsaved !== null) replaceFile(paths.revoked, unsaved)
      replaceFile(paths.fetched, `${JSON.stringify({ version: 1, triedMs, refreshMs })}\n`)
    } catch {
      // With a read-only folder, each command fetches the list.
    }
  }
}

interface AppliedTicket {
  /** Changes with the ticket's file. */
  readonly version: string
  readonly ready: Promise<void>
  readonly controller: AbortController
}

const applied = new WeakMap<Runtime, AppliedTicket>()

/** Call this before each connection, so that a long-running command picks up the ticket of a later login. */
export function applyTicket(runtime: Runtime, paths: TicketPaths): Promise<void> {
  const { ino, ctimeMs } = statSync(paths.ticket)
  const version = `${ino} ${ctimeMs}`
  const last = applied.get(runtime)
  if (last?.version === version) return last.ready
  const { credentials } = readTicket(paths)
  enableTrust(runtime, credentials)
  signCalls(runtime, credentials, findAuditedCall)
  last?.controller.abort()
  const controller = new AbortController()
  const ready = CachedRevocations.load(paths, credentials).follow(controller.signal)
  applied.set(runtime, { version, ready, controller })
  return ready
}

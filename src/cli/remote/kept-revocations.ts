/**
 * The revocation list of a person's commands. It is kept beside the ticket, and fetched as often as nodes fetch it.
 * While the authority cannot be reached, the last list stays in force: an outage must not lock operators out.
 */
import { existsSync, readFileSync } from 'node:fs'
import { StackError } from '../../base/errors.ts'
import { replaceFile } from '../../host/replace-file.ts'
import type { TicketPlace } from '../../node/ticket-place.ts'
import { applyRevocationFile } from '../../trust/certificates/files.ts'
import type { HeldCredentials } from '../../trust/certificates/held-credentials.ts'

/** Time between two fetches until the authority has named its own, and the shortest such time, in ms. */
const REFRESH_MS = 60_000
const REFRESH_MS_MIN = 1_000
/** Longest time by which a fetch delays a command, in ms. */
const FETCH_MS = 3_000

interface FetchedList {
  readonly pem: string
  readonly refreshMs: number
}

export class KeptRevocations {
  private readonly place: TicketPlace
  private readonly credentials: HeldCredentials
  private triedMs = 0
  private refreshMs = REFRESH_MS
  private unsaved: string | null = null
  /** Why the kept list cannot be used, until a fetched one replaces it. */
  private fault: string | null = null

  private constructor(place: TicketPlace, credentials: HeldCredentials) {
    this.place = place
    this.credentials = credentials
  }

  /** Applies the kept list to `credentials`. */
  static load(place: TicketPlace, credentials: HeldCredentials): KeptRevocations {
    const kept = new KeptRevocations(place, credentials)
    try {
      if (existsSync(place.revoked)) applyRevocationFile(credentials, place.revoked)
    } catch (error) {
      kept.fault = (error as Error).message
    }
    return kept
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
        hint: `log in again: "putnext login"; or delete ${this.place.revoked}`,
      })
  }

  private async refresh(signal: AbortSignal): Promise<void> {
    if (signal.aborted || !existsSync(this.place.login)) return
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
      const { version, triedMs, refreshMs } = JSON.parse(readFileSync(this.place.fetched, 'utf8'))
      if (version !== 1 || !Number.isFinite(triedMs) || !(refreshMs >= REFRESH_MS_MIN)) return
      this.triedMs = triedMs
      this.refreshMs = refreshMs
    } catch {
      // The list is due, then.
    }
  }

  /** Asks the authority of the last login. @returns the reason if that fails */
  async fetch(signal: AbortSignal, waitMs?: number): Promise<string | null> {
    const [{ askAuthority }, { loginServer }] = await Promise.all([
      import('./last-login.ts'),
      import('../../service/authority/client/login.ts'),
    ])
    const failure = await askAuthority(
      this.place,
      signal,
      async (sockets, url, patience) =>
        this.apply(await loginServer(sockets, url, this.credentials, patience).revocations()),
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
        hint: `check the address, since a revoked node may pose as the authority. If a clock was wrong, set it and delete ${this.place.revoked}`,
      })
    try {
      this.apply(list)
    } catch (error) {
      throw refusal((error as Error).message.replace('the PEM text', 'it'))
    }
    const lists = [...this.credentials.state.lists.values()]
    if (lists.every(({ nextMs }) => (nextMs ?? 0) < Date.now())) throw refusal('it is out of date')
  }

  private apply({ pem, refreshMs }: FetchedList): void {
    applyRevocationFile(this.credentials, pem)
    this.unsaved = pem
    this.fault = null
    this.triedMs = Date.now()
    this.refreshMs = Math.max(refreshMs, REFRESH_MS_MIN)
  }

  /** Also records a failed attempt, so that the next commands do not wait for the authority again. */
  save(): void {
    const { place, triedMs, refreshMs, unsaved } = this
    this.unsaved = null
    try {
      if (unsaved !== null) replaceFile(place.revoked, unsaved)
      replaceFile(place.fetched, `${JSON.stringify({ version: 1, triedMs, refreshMs })}\n`)
    } catch {
      // With a read-only folder, each command fetches the list.
    }
  }
}

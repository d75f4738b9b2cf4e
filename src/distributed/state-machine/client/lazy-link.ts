/** A link that searches for the leader when a call needs it, so that a node's start never waits for other nodes. */
import { backoff } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { MemberAddress } from '../../store/client/identity.ts'
import { NO_LEADER } from '../refusal.ts'
import { type CallLink, linkToLeader, type MachineLink } from './link.ts'

/** First and longest time of one search, in ms. After each, the waiting calls learn why it failed. */
const SEARCH_MS = 1_000
const SEARCH_MS_MAX = 30_000

export class LazyLink implements CallLink {
  private readonly host: SocketHost
  private readonly name: string
  private readonly endpoints: readonly MemberAddress[]
  private link: MachineLink | null = null
  private searching: Promise<MachineLink> | null = null
  private searches = 0
  private isClosed = false

  constructor(host: SocketHost, name: string, endpoints: readonly MemberAddress[]) {
    this.host = host
    this.name = name
    this.endpoints = endpoints
  }

  readonly call: CallLink['call'] = (waitsFor, action) => {
    if (this.link !== null) return this.link.call(waitsFor, action)
    this.searching ??= this.search().finally(() => {
      this.searching = null
    })
    return this.searching.then(link => link.call(waitsFor, action))
  }

  /** It follows a call, so the link exists. */
  readonly callPinned: CallLink['callPinned'] = action => this.link!.callPinned(action)

  private async search(): Promise<MachineLink> {
    const { clock } = this.host.runtime
    const deadline = after(clock.now(), milliseconds(backoff(SEARCH_MS, SEARCH_MS_MAX, this.searches++)))
    const isOver = (): boolean => this.isClosed || clock.now() >= deadline
    const search = {
      get isFinished() {
        return isOver()
      },
      lastError: null as StackError | null,
    }
    this.link = await linkToLeader(this.host, this.name, this.endpoints, search)
    if (this.link === null) throw search.lastError ?? new StackError('ERR_BUSY', NO_LEADER)
    if (this.isClosed) this.link.close()
    return this.link
  }

  get moves(): MachineLink['moves'] {
    return this.link?.moves ?? 0
  }

  get leaderlessReason(): MachineLink['leaderlessReason'] {
    return this.link?.leaderlessReason ?? null
  }

  readonly otherStore: CallLink['otherStore'] = (...given) => this.link?.otherStore(...given) ?? null

  /** A search pauses by itself. */
  readonly backOff: CallLink['backOff'] = async (...given) => this.link?.backOff(...given)

  close(): void {
    this.isClosed = true
    this.link?.close()
  }
}

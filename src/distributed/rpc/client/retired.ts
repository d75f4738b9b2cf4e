/**
 * A client's replaced channels. New calls take a new channel after a certificate was renewed, or when `ChannelWatch` says
 * so. The old one stays open until its calls have ended, so that none fails. Datagrams are retransmitted on it too, since
 * a server recognises a duplicate by its port.
 */
import { StackError } from '../../../stack/base/errors.ts'
import type { RpcChannel } from '../channel/channel.ts'
import type { ClientCall } from './call.ts'
import type { ClientCore } from './core.ts'
import { type ReplyReader, receiveReply } from './replies.ts'

/** Most replaced channels of one client. Beyond it the oldest is closed, and its calls are lost. */
const RETIRED_MAX = 16

export class RetiredChannels {
  /** The xids of each channel's unanswered calls, the oldest channel first. */
  private readonly channels = new Map<RpcChannel, Set<number>>()
  /** Channels that are reset in the end. Otherwise TCP might still deliver their calls, long after later ones. */
  private readonly failed = new WeakSet<RpcChannel>()
  private readonly core: ClientCore<ClientCall>
  private readonly replies: ReplyReader
  private readonly onLost: (calls: readonly ClientCall[], error: StackError) => void
  private readonly onReply: () => void

  /**
   * @param lost - gets the calls of a channel that ended before their replies
   * @param onReply - called after replies were read
   */
  constructor(
    core: ClientCore<ClientCall>,
    replies: ReplyReader,
    lost: RetiredChannels['onLost'],
    onReply: () => void,
  ) {
    this.core = core
    this.replies = replies
    this.onLost = lost
    this.onReply = onReply
  }

  /**
   * @param channel - the channel of all calls that were sent since the last one was added
   * @param hasFailed - it is replaced because it does not work
   */
  add(channel: RpcChannel, hasFailed: boolean): void {
    if (hasFailed) this.failed.add(channel)
    const earlier = [...this.channels.values()]
    const xids = new Set(
      this.sentCalls()
        .map(({ xid }) => xid)
        .filter(xid => !earlier.some(each => each.has(xid))),
    )
    if (xids.size === 0) return this.close(channel)
    this.channels.set(channel, xids)
    channel.onClosed = error => this.drop(channel, error)
    channel.onReadable = () => {
      while (this.channels.has(channel)) {
        const mp = receiveReply(channel)
        if (mp === null) break
        this.replies.process(mp)
      }
      this.onReply()
    }
    if (this.channels.size > RETIRED_MAX) this.drop(this.channels.keys().next().value!, null)
  }

  /** Records that a call has ended or will be sent again, and closes a channel that has no other. */
  ended(xid: number): void {
    for (const [channel, xids] of this.channels) {
      if (!xids.delete(xid) || xids.size > 0) continue
      this.channels.delete(channel)
      this.close(channel)
    }
  }

  /** @returns the replaced channel on which a call was sent; null if it is on none */
  channelOf(xid: number): RpcChannel | null {
    for (const [channel, xids] of this.channels) if (xids.has(xid)) return channel
    return null
  }

  private close(channel: RpcChannel): void {
    if (this.failed.has(channel)) channel.abort()
    else channel.close()
  }

  private drop(channel: RpcChannel, error: StackError | null): void {
    const xids = this.channels.get(channel)!
    this.channels.delete(channel)
    channel.abort()
    const calls = this.sentCalls().filter(({ xid }) => xids.has(xid))
    this.onLost(calls, error ?? new StackError('ERR_CONN_RESET', 'the connection was ended'))
  }

  private sentCalls(): ClientCall[] {
    const calls: ClientCall[] = []
    for (let call = this.core.firstSent(); call !== null; call = call.next as ClientCall | null)
      calls.push(call)
    return calls
  }
}

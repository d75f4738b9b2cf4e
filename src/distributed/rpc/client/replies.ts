/** Reads what a server sends, and finds the call that it answers. */
import type { Counters } from '../../../stack/base/counters.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { OpaqueAuth } from '../auth.ts'
import { type RpcChannel, takeEnvelope } from '../channel/channel.ts'
import { type ReplyFault, ReplyHeader, readReply } from '../message.ts'
import { XdrDecoder, type XdrDecoderOptions } from '../xdr/index.ts'
import type { ClientCall, ClientCounter } from './call.ts'
import type { ClientCore } from './core.ts'

/** Receives each outstanding call whose reply has arrived. Each method either ends the call or resends it. */
export interface ReplySink {
  results(call: ClientCall, value: unknown, verifier: OpaqueAuth): void
  /** The reply reports success, but its result cannot be decoded. */
  undecodable(call: ClientCall, error: unknown): void
  /** The reply has a status other than success. @param reply - valid until the next message */
  denied(call: ClientCall, reply: ReplyHeader): void
  /** The reply has a malformed header. */
  malformed(call: ClientCall, fault: ReplyFault): void
}

/** @returns the channel's next message, without a datagram's envelope; null if none waits */
export function receiveReply(channel: RpcChannel): Mblk | null {
  for (let mp = channel.receive(); mp !== null; mp = channel.receive()) {
    if (channel.isStream) return mp
    const body = takeEnvelope(mp)
    freemsg(mp)
    if (body !== null) return body
  }
  return null
}

export class ReplyReader {
  private readonly core: ClientCore<ClientCall>
  private readonly sink: ReplySink
  private readonly counters: Counters<ClientCounter>
  private readonly decoder: XdrDecoder
  private readonly header = new ReplyHeader()

  constructor(
    core: ClientCore<ClientCall>,
    sink: ReplySink,
    counters: Counters<ClientCounter>,
    options: XdrDecoderOptions | undefined,
  ) {
    this.core = core
    this.sink = sink
    this.counters = counters
    this.decoder = new XdrDecoder(options)
  }

  /** @param mp - consumed */
  process(mp: Mblk): void {
    const { decoder, header, core, counters, sink } = this
    decoder.start(mp, 'reply')
    const fault = readReply(decoder, header)
    if (fault !== null) counters[fault]++
    // A call from the server has its own xid, which may equal one of ours.
    const call = header.hasXid && fault !== 'reply-not-a-reply' ? core.find(header.xid) : null
    if (call === null) {
      if (fault === null) counters[core.wasUsed(header.xid) ? 'late-replies' : 'foreign-replies']++
    } else if (fault === null && header.isSuccess) {
      return this.decodeResults(call, mp)
    }
    decoder.abort()
    freemsg(mp)
    if (call === null) return
    if (fault !== null) sink.malformed(call, fault)
    else sink.denied(call, header)
  }

  /** @param mp - consumed; the decoder has read the header */
  private decodeResults(call: ClientCall, mp: Mblk): void {
    const { decoder, header, sink } = this
    let value: unknown
    try {
      decoder.root = 'result'
      value = call.procedure.result.decode(decoder)
      if (decoder.leave() > 0) this.counters['results-longer']++
    } catch (error) {
      // `abort` frees the `XdrOpaque` values decoded so far.
      decoder.abort()
      freemsg(mp)
      this.counters['results-undecodable']++
      return sink.undecodable(call, error)
    }
    freemsg(mp)
    sink.results(call, value, header.verifier)
  }
}

/**
 * The standard small services on UDP: echo (RFC 862), discard (RFC 863), character generator (RFC 864). They use the
 * endpoint without copies: the received message is reused as the answer.
 *
 * An answer may go to a host that never asked, since a source address is easily forged. So broadcasts and multicasts
 * are not answered, nor datagrams from a port of another such service (the two would loop for ever), and the character
 * generator sends no more than it received unless configured to.
 */

import {
  type Counters,
  declareCounters,
  NO_MEMORY,
  PROTOCOL,
  SPLIT,
  TALLY,
} from '../../../stack/base/counters.ts'
import { dropRepliesAfterHangup, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { SHORTAGES } from '../../../stack/streams/health/drops.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { FLAGS, REMOTE_PORT, UD_NOT_UNICAST } from '../../../stack/transport/unitdata.ts'
import { writePattern } from './chargen-pattern.ts'

/**
 * Ports of services that answer any datagram: echo, discard, daytime, qotd, chargen, time. Port 0 is never a valid
 * source.
 */
const ANSWERING_PORTS = [0, 7, 9, 13, 17, 19, 37]
/** RFC 864: an answer of the character generator has 0 to 512 characters. */
const CHARGEN_BYTES_MAX = 512

/** The port of each service, null for none. */
export interface SmallServicePorts {
  readonly echo: number | null
  readonly discard: number | null
  readonly chargen: number | null
}

export interface SmallServiceOptions {
  /**
   * Whether the character generator replies with up to RFC 864's 512 bytes however small the request. That allows
   * amplification, so it is off by default.
   */
  readonly chargenAmplifies?: boolean
}

const COUNTERS = declareCounters({
  'echo-answered': TALLY,
  discarded: TALLY,
  'chargen-answered': TALLY,
  'refused-not-unicast': PROTOCOL,
  'refused-port': PROTOCOL,
  'refused-full': SPLIT,
  'no-buffers': NO_MEMORY,
})

type SmallServiceCounters = Counters<(typeof COUNTERS.names)[number]>

export class SmallServices {
  readonly counters: SmallServiceCounters
  private readonly runtime: Runtime
  private readonly endpoints: UdpEndpoint[] = []
  private echoEndpoint: UdpEndpoint | null = null
  private chargenEndpoint: UdpEndpoint | null = null
  /** Flags by source port: 1 if datagrams from that port are never answered. */
  private readonly refused = new Uint8Array(65_536)
  private readonly chargenBytes: number
  /** Where the next line of the character generator begins. */
  private firstLine = 0

  /**
   * Starts the services that have a port, on all addresses of both families.
   * @throws StackError `ERR_ADDR_IN_USE`; none is started then
   */
  constructor(runtime: Runtime, ports: SmallServicePorts, options: SmallServiceOptions = {}) {
    this.counters = runtime.drops.counters(COUNTERS, 'chargen')
    this.runtime = runtime
    this.chargenBytes = options.chargenAmplifies === true ? CHARGEN_BYTES_MAX : 0
    for (const port of [...ANSWERING_PORTS, ports.echo, ports.discard, ports.chargen])
      if (port !== null) this.refused[port] = 1
    try {
      this.echoEndpoint = this.start('echo', ports.echo, mp => this.echo(mp))
      this.start('discard', ports.discard, mp => this.discard(mp))
      this.chargenEndpoint = this.start('chargen', ports.chargen, mp => this.chargen(mp))
    } catch (error) {
      this.close()
      throw error
    }
  }

  private start(name: string, port: number | null, onMessage: (mp: Mblk) => void): UdpEndpoint | null {
    if (port === null) return null
    // Only echo can answer all datagrams of a super-datagram at once.
    const endpoint = UdpEndpoint.open(this.runtime, { bind: { port }, superDatagrams: name === 'echo' }, name)
    dropRepliesAfterHangup(endpoint)
    endpoint.onMessage = onMessage
    this.endpoints.push(endpoint)
    return endpoint
  }

  /** RFC 862: sends each datagram back. */
  private echo(mp: Mblk): void {
    if (!this.mayAnswer(mp)) return
    if (this.echoEndpoint!.reply(mp)) this.counters['echo-answered']++
    else this.refuse(mp, 'refused-full')
  }

  /** RFC 863: discards each datagram. */
  private discard(mp: Mblk): void {
    this.counters['discarded']++
    freemsg(mp)
  }

  /** RFC 864: replies with a random number of characters, ignoring the request's content. */
  private chargen(mp: Mblk): void {
    if (!this.mayAnswer(mp)) return
    const requestBytes = mp.cont === null ? 0 : messageBytes(mp.cont)
    const limit = Math.min(CHARGEN_BYTES_MAX, Math.max(requestBytes, this.chargenBytes))
    const size = this.runtime.random.below(limit + 1)
    const block = allocb(this.runtime.arena, size, HEADROOM_BYTES)
    if (block === null) {
      return this.refuse(mp, 'no-buffers')
    }
    this.firstLine = writePattern(block.dblk.bytes, block.wptr, size, this.firstLine)
    block.wptr += size
    if (mp.cont !== null) freemsg(mp.cont)
    mp.cont = block
    if (this.chargenEndpoint!.reply(mp)) this.counters['chargen-answered']++
    else this.refuse(mp, 'refused-full')
  }

  private mayAnswer(mp: Mblk): boolean {
    const { words } = mp.dblk.arena
    const at = mp.rptr >> 2
    if ((words[at + FLAGS]! & UD_NOT_UNICAST) !== 0) {
      this.refuse(mp, 'refused-not-unicast')
      return false
    }
    if (this.refused[words[at + REMOTE_PORT]!] === 1) {
      this.refuse(mp, 'refused-port')
      return false
    }
    return true
  }

  private refuse(
    mp: Mblk,
    reason: 'refused-not-unicast' | 'refused-port' | 'refused-full' | 'no-buffers',
  ): void {
    if (reason === 'refused-full') this.runtime.drops.at(SHORTAGES, 'services').overrun++
    this.counters[reason]++
    freemsg(mp)
  }

  close(): void {
    this.runtime.drops.release(this.counters)
    for (const endpoint of this.endpoints) endpoint.close()
  }
}

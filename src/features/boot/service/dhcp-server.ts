/** The ports of DHCP: receives messages, saves leases, and sends each reply to its place (RFC 2131 §4.1). */
import { LIMITED_BROADCAST } from '../../../stack/base/address/address.ts'
import { declareCounters, PROTOCOL, plainCounters, REQUESTED, TALLY } from '../../../stack/base/counters.ts'
import {
  DHCP_ACK,
  DHCP_CLIENT_PORT,
  DHCP_NAK,
  DHCP_OFFER,
  DHCP_SERVER_PORT,
} from '../../../stack/base/dhcp.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { type BootPath, DatagramPort } from './datagrams.ts'
import {
  type ClientMessage,
  emitServerMessage,
  readClientMessage,
  type ServerMessage,
} from './dhcp-message.ts'
import { type DhcpSetup, replyTo } from './dhcp-replies.ts'
import type { ServedLinks } from './served-links.ts'
import { PXE_PORT } from './settings.ts'

const COUNTERS = declareCounters({
  offers: TALLY,
  acks: TALLY,
  naks: TALLY,
  released: TALLY,
  declined: TALLY,
  ignored: PROTOCOL,
  malformed: PROTOCOL,
  'not-admitted': REQUESTED,
  'no-address': REQUESTED,
  'not-saved': REQUESTED,
})

/**
 * Most replies that wait for the disk. Further messages are dropped, and their clients repeat them. They count as
 * `dhcp-not-saved`.
 */
const WAITING_MAX = 1_024

/** Smallest change of the wall clock that counts as a step, in ms. */
const STEP_MS = 1_000

export class DhcpServer {
  readonly counters = plainCounters(COUNTERS)
  private readonly runtime: Runtime
  private readonly setup: DhcpSetup
  private readonly links: ServedLinks
  private readonly save: () => Promise<void>
  private readonly ports = new Map<number, DatagramPort>()
  private waiting = 0
  /** The wall clock minus the monotonic clock, in ms. It changes if the wall clock steps. */
  private offsetMs: number

  /** @param save - makes the leases durable */
  constructor(runtime: Runtime, setup: DhcpSetup, links: ServedLinks, save: () => Promise<void>) {
    this.runtime = runtime
    this.setup = setup
    this.links = links
    this.save = save
    this.offsetMs = runtime.wallMs() - runtime.clock.now() / 1_000
  }

  /** Reads the wall clock. Clients count their leases on steady clocks, so a step must not end or extend any. */
  nowMs(): number {
    const nowMs = this.runtime.wallMs()
    const stepMs = Math.round(nowMs - this.runtime.clock.now() / 1_000 - this.offsetMs)
    if (Math.abs(stepMs) < STEP_MS) return nowMs
    this.offsetMs += stepMs
    for (const subnet of this.setup.subnets) subnet.onClockStep(stepMs, nowMs)
    this.afterSaving(() => {})
    return nowMs
  }

  /** @throws StackError `ERR_ADDR_IN_USE` */
  listen(): void {
    for (const port of this.setup.subnets.length > 0 ? [DHCP_SERVER_PORT] : [DHCP_SERVER_PORT, PXE_PORT])
      this.ports.set(
        port,
        new DatagramPort(this.runtime, port, (...datagram) => this.receive(port, ...datagram)),
      )
  }

  private receive(port: number, bytes: Buffer, from: BootPath, isBroadcast: boolean): void {
    const { counters, links } = this
    const message = readClientMessage(bytes)
    if (message === null) return void counters.malformed++
    const link = links.withIndex(from.link)
    const isForProxy = port === PXE_PORT
    // A reply goes to this address, so it must not be a third party's. A broadcast from the wrong network gets a NAK.
    const requester = isForProxy ? from.remote : message.relay || (isBroadcast ? 0 : message.client)
    if (link === undefined || (requester !== 0 && !links.admits(requester))) return void counters.ignored++
    if (this.waiting >= WAITING_MAX) return void counters['not-saved']++
    const reply = replyTo(this.setup, message, {
      addresses: link.own,
      isBroadcast,
      isForProxy,
      nowMs: this.nowMs(),
    })
    if (typeof reply === 'string') {
      counters[reply]++
      if (reply === 'released' || reply === 'declined') this.afterSaving(() => {})
      return
    }
    const send = (): void => {
      counters[reply.type === DHCP_OFFER ? 'offers' : reply.type === DHCP_ACK ? 'acks' : 'naks']++
      const to =
        isForProxy && from.remote !== 0 ? { ...from, link: 0 } : this.destination(message, reply, from.link)
      this.ports.get(port)!.send(emitServerMessage(message, reply), { ...to, local: reply.server })
    }
    // RFC 2131 §3.1: the lease is durable before the client has it.
    if (reply.type === DHCP_ACK && reply.yours) this.afterSaving(send)
    else send()
  }

  /** A client without an address gets a broadcast, also if it did not ask for one, which RFC 2131 §4.1 allows. */
  private destination(
    { relay, client }: ClientMessage,
    reply: ServerMessage,
    link: number,
  ): Omit<BootPath, 'local'> {
    if (relay !== 0) return { remote: relay, port: DHCP_SERVER_PORT, link: 0 }
    if (reply.type !== DHCP_NAK && this.links.admits(client) && client !== 0)
      return { remote: client, port: DHCP_CLIENT_PORT, link: 0 }
    return { remote: LIMITED_BROADCAST, port: DHCP_CLIENT_PORT, link }
  }

  private afterSaving(next: () => void): void {
    this.waiting++
    void this.save()
      .then(next)
      .catch((error: Error) => {
        this.counters['not-saved']++
        this.setup.warn('boot.not-saved', `no address is given out: ${error.message}`)
      })
      .finally(() => this.waiting--)
  }

  close(): void {
    for (const port of this.ports.values()) port.close()
  }
}

/** A stack in virtual time, whose link leads to the rule that runs it. */
import { driverControl } from '../../../stack/driver/driver-control.ts'
import { InetStack, type InetStackOptions } from '../../../stack/inet/stack.ts'
import { LINK_FRAMES } from '../../../stack/streams/link-info.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { type AnyDriver, builtIn } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import type { LinkBreaker } from './outage.ts'
import { macOf, wrapInFrame } from './raw-frames.ts'

export const OUTER_MTU = 1_500

/** Makes a node one of the two on an Ethernet. */
interface TrialEthernet {
  readonly index: number
  readonly breaker: LinkBreaker
  readonly stack?: InetStackOptions | undefined
}

function openCable(runtime: Runtime, name: string, hasFrames: boolean, transmit: (mp: Mblk) => void): Stream {
  const info = { mtu: OUTER_MTU, capabilities: hasFrames ? LINK_FRAMES : 0, up: true }
  const cable = builtIn<AnyDriver>({
    name: 'cable',
    driver: true,
    hiwat: 1,
    lowat: 0,
    open: () => null,
    close() {},
    read: { put: putnext },
    write: { put: (q, mp) => (mp.type === M_DATA ? transmit(mp) : driverControl(q, mp, info)) },
  })
  return Stream.open(runtime, cable, { name })
}

/** A stack with the link `eth0`, through which all routes lead once it is attached. */
export class TrialNode {
  readonly runtime: Runtime
  readonly stack: InetStack
  readonly addresses: readonly [v4: string, v6: string]
  private readonly index: number
  private readonly cable: Stream
  private lan: Stream | null = null

  /** @param transmit - consumes each frame that leaves, or each packet without `ethernet` */
  constructor(
    runtime: Runtime,
    addresses: readonly [string, string],
    transmit: (mp: Mblk) => void,
    ethernet?: TrialEthernet,
  ) {
    this.runtime = runtime
    this.addresses = addresses
    this.index = ethernet?.index ?? 0
    this.stack = new InetStack(runtime, ethernet?.stack)
    this.cable = openCable(runtime, 'eth0', ethernet !== undefined, transmit)
    ethernet?.breaker.add(this.cable).push('ether', { mac: `02:00:00:00:00:0${this.index + 1}` })
  }

  /** The address that follows from its MAC address. */
  get linkLocal(): string {
    return `fe80::ff:fe00:${this.index + 1}`
  }

  attach(): void {
    const { addresses } = this
    this.stack.attachLink(this.cable, {
      name: 'eth0',
      addresses: [`${addresses[0]}/24`, `${addresses[1]}/64`],
    })
    this.stack.addRoute({ prefix: 'default', interface: 'eth0' })
  }

  /** Adds the link `lan0`, with subnets that only this node has. Its packets reach no node. */
  attachLan(): void {
    const { index } = this
    const addresses = [`198.51.100.${128 * index + 1}/25`, `2001:db8:${index + 1}::1/64`]
    this.lan = openCable(this.runtime, 'lan0', true, freemsg)
    this.lan.push('ether')
    this.stack.attachLink(this.lan, { name: 'lan0', addresses })
  }

  toMessage(bytes: Uint8Array): Mblk | null {
    return messageFrom(this.runtime.arena, bytes, 0, bytes.length, 'edge')
  }

  /** The frame in which a packet arrives from the other node. */
  inboundFrame(packet: Buffer): Mblk | null {
    return this.toMessage(wrapInFrame(packet, macOf(this.index), macOf(1 - this.index)))
  }

  /** @param mp - a frame; consumed */
  receive(mp: Mblk | null): void {
    if (mp !== null) this.cable.isClosed ? freemsg(mp) : putnext(this.cable.bottom, mp)
  }

  close(): void {
    this.stack.close()
    this.cable.close()
    this.lan?.close()
  }
}

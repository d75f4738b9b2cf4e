/** A stack with an Ethernet link whose other end is the test. */
import { formatMac, parseMac } from '../../../src/stack/base/address/mac.ts'
import { ETHERNET_HEADER_SIZE } from '../../../src/stack/base/wire.ts'
import type { EtherCounter } from '../../../src/stack/inet/ether/counters.ts'
import type { Ether } from '../../../src/stack/inet/ether/ether.ts'
import { makeEtherModule } from '../../../src/stack/inet/ether/module.ts'
import type { EtherOptions } from '../../../src/stack/inet/ether/options.ts'
import {
  destinationHigh,
  destinationLow,
  emitEthernet,
  etherType,
  sourceHigh,
  sourceLow,
} from '../../../src/stack/inet/wire/ethernet.ts'
import { LINK_FRAMES } from '../../../src/stack/streams/link-info.ts'
import { IpFixture } from './ip-fixture.ts'
import { TestLink } from './test-link.ts'

export const OUR_MAC = '02:00:00:00:00:02'
export const PEER_MAC = '02:00:00:00:00:01'
export const BROADCAST_MAC = 'ff:ff:ff:ff:ff:ff'

export interface Frame {
  readonly to: string
  readonly from: string
  readonly type: number
  readonly payload: Uint8Array
}

export class EtherFixture extends IpFixture {
  readonly eth: TestLink
  readonly ether: Ether

  constructor(
    addresses: readonly string[] = ['192.0.2.2/24', '2001:db8::2/64'],
    options: EtherOptions = {},
    seed = 1,
  ) {
    super({ seed })
    this.eth = new TestLink(this.test.runtime, { capabilities: LINK_FRAMES })
    this.eth.stream.push(makeEtherModule(this.ip), { mac: OUR_MAC, ...options })
    this.ether = this.eth.stream.find('ether').state as Ether
    this.control.link(this.eth.stream, { name: 'eth0', addresses })
    this.test.settle()
  }

  /** What was sent since the last call. */
  frames(): Frame[] {
    this.test.settle()
    return this.eth.take().map(bytes => ({
      to: formatMac(destinationHigh(bytes, 0), destinationLow(bytes, 0)),
      from: formatMac(sourceHigh(bytes, 0), sourceLow(bytes, 0)),
      type: etherType(bytes, 0),
      payload: bytes.subarray(ETHERNET_HEADER_SIZE),
    }))
  }

  /** Brings a frame, by default from the peer to us. @param places - where the chain is cut */
  bring(
    type: number,
    payload: Uint8Array,
    { to = OUR_MAC, from = PEER_MAC, places = [] as readonly number[] } = {},
  ): void {
    const bytes = new Uint8Array(ETHERNET_HEADER_SIZE + payload.length)
    const [receiver, sender] = [parseMac(to)!, parseMac(from)!]
    emitEthernet(bytes, 0, receiver.high, receiver.low, sender.high, sender.low, type)
    bytes.set(payload, ETHERNET_HEADER_SIZE)
    this.eth.bring(bytes, places)
    this.test.settle()
  }

  counted(name: EtherCounter): number {
    return this.ether.counters[name]
  }
}

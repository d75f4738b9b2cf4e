/** The connection and the nodes of a packet. Making a connection's name is dear, so those of IPv4 are kept. */
import { i32 } from '../../stack/base/bytes.ts'
import type { EventTable } from './event-table.ts'
import type { Lanes } from './lanes.ts'
import { protocolOf } from './packet/dissect.ts'
import type { PacketHead } from './packet/head.ts'
import type { StringTable } from './string-table.ts'

const SLOT_BITS = 15
/** Words of a slot: two addresses, the ports and the protocol, then the three results. */
const SLOT_WORDS = 8

export class PacketEnds {
  /** The results of {@link find}: the connection among the table's texts, and two lanes. */
  connection = 0
  sourceLane = 0
  destinationLane = 0
  private readonly table: EventTable
  private readonly lanes: Lanes
  private readonly slots = new Int32Array(SLOT_WORDS << SLOT_BITS)
  /** The texts to which the slots refer. */
  private texts: StringTable

  constructor(table: EventTable, lanes: Lanes) {
    this.table = table
    this.lanes = lanes
    this.texts = table.texts
  }

  find(head: PacketHead): void {
    if (head.version !== 4) return this.name(head)
    const { slots } = this
    if (this.texts !== this.table.texts) {
      slots.fill(0)
      this.texts = this.table.texts
    }
    const source = i32(head.bytes, head.sourceAt)
    const destination = i32(head.bytes, head.destinationAt)
    const ports = (head.sourcePort << 16) | head.destinationPort
    const hash = Math.imul(
      Math.imul(Math.imul(source, 0x2c1b_3c6d) + destination, 0x297a_2d39) + ports,
      0x9e37_79b1,
    )
    const at = (hash >>> (32 - SLOT_BITS)) * SLOT_WORDS
    const isSame =
      slots[at] === source &&
      slots[at + 1] === destination &&
      slots[at + 2] === ports &&
      slots[at + 3] === head.protocol
    if (isSame && slots[at + 4] !== 0) {
      this.connection = slots[at + 4]!
      this.sourceLane = slots[at + 5]!
      this.destinationLane = slots[at + 6]!
      return
    }
    this.name(head)
    slots.set(
      [source, destination, ports, head.protocol, this.connection, this.sourceLane, this.destinationLane],
      at,
    )
  }

  private name(head: PacketHead): void {
    const { lanes } = this
    const { source, destination } = head
    const endOf = (address: string, port: number): string =>
      port === 0 ? lanes.nameOf(address) : `${lanes.nameOf(address)}:${port}`
    const [a, b] = [endOf(source, head.sourcePort), endOf(destination, head.destinationPort)]
    this.connection = this.table.texts.intern(`${protocolOf(head)} ${a < b ? `${a} ${b}` : `${b} ${a}`}`)
    this.sourceLane = lanes.ofAddress(source)
    this.destinationLane = lanes.ofAddress(destination)
  }
}

/** Reads the IP packets of a kernel host, within the budget of a node. */
import { statSync } from 'node:fs'
import type { RunningLab } from '../../lab/netns/running-lab.ts'
import type { EventEntry } from '../../node/watch/entries.ts'
import { BUDGETS } from '../../node/watch/event-tap.ts'
import { FairBudget } from '../../node/watch/fair-budget.ts'
import { hideTickets } from '../../node/watch/hide-tickets.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { classifyFlow, HIDDEN_FLOW, PACKET_FLOWS } from '../../node/watch/packet-flow.ts'
import { HEAD_BYTES } from '../../node/watch/packet-ring.ts'
import { ETHERNET_HEADER_SIZE, ETHERTYPE_ARP, ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../../stack/base/wire.ts'
import { ipv4TotalLength } from '../../stack/inet/wire/ipv4.ts'
import { ipv6PayloadLength } from '../../stack/inet/wire/ipv6.ts'
import { PacketCursor } from '../../stack/packet/reader.ts'
import { LinkFrames } from './link-frames.ts'

const ARP_BYTES = 28
/** Most frames that are read between two calls of `take`. The kernel keeps the next ones, and drops the rest. */
const FRAMES_MAX = 2_000

const reader = new PacketCursor()

const inodeOf = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.ino

export class HostTap {
  private readonly node: string
  private readonly namespace: { readonly path: string; readonly inode: number | undefined }
  private readonly links: LinkFrames
  private readonly frame = Buffer.alloc(ETHERNET_HEADER_SIZE + HEAD_BYTES)
  /** True without `ethernet`. Neighbours are known then, and the kernel's own messages about them are noise. */
  private readonly isRouted: boolean
  /** The port of `services.view`. The nodes leave out its packets, which carry its ticket. */
  private readonly hiddenPort: number
  private readonly budget = new FairBudget(BUDGETS.packets, PACKET_FLOWS, hostNowUs())
  private entries: EventEntry[]
  /** Frames that were read since the last `take`, and those of them that the budget refused. */
  private frames = 0
  private omitted = 0

  /** @throws StackError */
  constructor(lab: RunningLab, node: string, hiddenPort: number) {
    const path = lab.namespacePath(node)
    this.namespace = { path, inode: inodeOf(path) }
    this.node = node
    this.hiddenPort = hiddenPort
    this.isRouted = lab.topology.ethernet !== true
    this.links = new LinkFrames(lab, node, this.frame, this.read)
    // Until a node's first event, no packet to it counts as lost.
    this.entries = [{ type: 'mark', node, us: hostNowUs(), kind: 'log', text: 'its packets are captured' }]
  }

  /** Returns the waiting packets, and a gap for those that were left out. */
  take(): EventEntry[] {
    this.read()
    const { node, entries, links } = this
    const count = this.omitted + links.takeMissed()
    const us = hostNowUs()
    if (count > 0) entries.push({ type: 'gap', node, us, count })
    this.entries = []
    this.frames = this.omitted = 0
    this.budget.refill(us)
    links.resume()
    return entries
  }

  /** True once a change of the lab has removed the host's namespace, or has given it another. */
  get isOutdated(): boolean {
    return inodeOf(this.namespace.path) !== this.namespace.inode
  }

  close(): void {
    this.links.close()
  }

  private readonly read = (): void => {
    for (; this.frames < FRAMES_MAX; this.frames++) {
      const length = this.links.read()
      if (length < 0) return
      if (length >= ETHERNET_HEADER_SIZE) this.record(length)
    }
    this.links.pause()
  }

  private record(length: number): void {
    const { frame, node } = this
    const { link, isSent } = this.links
    const bytes = packetBytesOf(frame)
    if (bytes === 0 || (this.isRouted && isNeighbourTraffic(frame))) return
    const wptr = Math.min(length, ETHERNET_HEADER_SIZE + bytes)
    reader.readBytes(frame, ETHERNET_HEADER_SIZE, wptr)
    // The host is the client of the hidden port, so the direction is turned round.
    const flow = classifyFlow(reader, !isSent, this.hiddenPort)
    if (flow === HIDDEN_FLOW) return
    if (!this.budget.admits(flow)) return void this.omitted++
    const head = hideTickets(frame.subarray(ETHERNET_HEADER_SIZE, wptr)).toString('base64')
    this.entries.push({ type: 'packet', node, us: hostNowUs(), link, isSent, bytes, head })
  }
}

/** @returns the size of the frame's IP packet or ARP message; 0 if it has none */
function packetBytesOf(frame: Buffer): number {
  const type = frame.readUInt16BE(12)
  if (type === ETHERTYPE_ARP) return ARP_BYTES
  if (type === ETHERTYPE_IPV4) return ipv4TotalLength(frame, ETHERNET_HEADER_SIZE)
  return type === ETHERTYPE_IPV6 ? 40 + ipv6PayloadLength(frame, ETHERNET_HEADER_SIZE) : 0
}

/** True for ARP, for neighbour discovery (RFC 4861), and for MLD, which has a hop-by-hop header (RFC 3810 §5). */
function isNeighbourTraffic(frame: Buffer): boolean {
  if (frame.readUInt16BE(12) !== ETHERTYPE_IPV6) return frame.readUInt16BE(12) === ETHERTYPE_ARP
  const nextHeader = frame[ETHERNET_HEADER_SIZE + 6]
  const type = nextHeader === 58 ? frame[ETHERNET_HEADER_SIZE + 40]! : 0
  return (frame[0] === 0x33 && nextHeader === 0) || (type >= 133 && type <= 137)
}

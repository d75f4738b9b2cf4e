/**
 * Reads each frame of a kernel host's links once, from a packet socket. A frame that enters the cable passes three
 * places in the host's namespace: out of the cable's TAP device, back in, and out of the link's interface. Only the
 * first has the time of sending, and the frames that the link then loses.
 * @see packet(7)
 */

import { isDeepStrictEqual } from 'node:util'
import type { RunningLab } from '../../lab/netns/running-lab.ts'
import { hasCable } from '../../lab/topology/stacked-links.ts'
import { cableAlias, linksOf } from '../../lab/topology/topology.ts'
import { StackError } from '../../stack/base/errors.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { LITTLE_ENDIAN } from '../../stack/host/netlink/netlink.ts'
import type { KernelLink } from '../../stack/host/netlink/rtnetlink.ts'
import { widenReceiveBuffer } from '../../stack/host/packet.ts'
import { DESC_WORDS, POLL_READABLE, type PortId, requireShimCall, type Shim } from '../../stack/host/shim.ts'
import { readDevices } from './kernel-counts.ts'

const BUFFER_BYTES = 1024 * 1024
const PACKET_OUTGOING = 4
/** Classic BPF: instructions, and the offsets that load a frame's type and its interface. @see linux/filter.h */
const [LOAD, JUMP_IF_EQUAL, RETURN] = [0x20, 0x15, 0x06]
const [TYPE_AT, INTERFACE_AT] = [-0x1000 + 4, -0x1000 + 8]
/** Most interfaces that the filter names. The frames of further ones are skipped after they were read. */
const FILTERED_MAX = 100

/** For one interface: the link on which its sent and its received frames count. Null if they do not. */
interface InterfaceRole {
  readonly sent: string | null
  readonly received: string | null
}

const NO_ROLE: InterfaceRole = { sent: null, received: null }

export class LinkFrames {
  /** The interface and the direction of the frame that was read last. */
  link = ''
  isSent = false
  private readonly lab: RunningLab
  private readonly shim: Shim
  private readonly node: string
  private readonly names: readonly string[]
  private readonly frame: Buffer
  private readonly origin = new Int32Array(2)
  private readonly fd: number
  private readonly arena: number
  private readonly port: PortId
  /** By the index of the interface. */
  private roles = new Map<number, InterfaceRole>()
  /** The interfaces that send through the cable, each with its count of sent frames at the last poll. */
  private cabled = new Map<string, number>()
  private missed = 0

  /** @param frame - gets the first bytes of each frame @throws StackError */
  constructor(lab: RunningLab, node: string, frame: Buffer, onReadable: () => void) {
    const { shim } = lab.site
    requireShimCall(shim, 'packetReceive')
    const ends = linksOf(lab.topology, node)
      .filter(hasCable)
      .flatMap(link => link.ends.filter(end => end.node === node))
    this.lab = lab
    this.shim = shim
    this.node = node
    this.frame = frame
    this.names = lab.links(node, control => ends.map(end => control.get(end.interface).name))
    const action = `capture the packets of ${node}`
    this.fd = orThrow(shim.packetOpen(lab.namespacePath(node)), action)
    widenReceiveBuffer(shim, this.fd, BUFFER_BYTES)
    this.findRoles()
    // One socket for all interfaces keeps the order of a packet that the host forwards.
    orThrow(shim.packetBind(this.fd, 0), action)
    this.arena = orThrow(shim.bindArena(frame), action)
    const port = shim.attach(this.fd, this.arena, new Int32Array(DESC_WORDS), new Float64Array(1), onReadable)
    this.port = orThrow(port, action) as PortId
    this.resume()
  }

  /** Reads the next frame. @returns its length; 0 if it does not count, and less if none waits */
  read(): number {
    const { origin } = this
    const length = this.shim.packetReceive(this.fd, this.frame, origin)
    if (length < 0) return length
    const role = this.roles.get(origin[0]!) ?? this.roleOfNew(origin[0]!)
    this.isSent = origin[1] === PACKET_OUTGOING
    this.link = (this.isSent ? role.sent : role.received) ?? ''
    return this.link === '' ? 0 : length
  }

  /** @returns the frames that were missed since the last call. Call it often: it notices a link that left the cable */
  takeMissed(): number {
    if (this.cabled.size > 0) this.findRoles()
    const missed = this.missed + Math.max(0, this.shim.packetDropped(this.fd))
    this.missed = 0
    return missed
  }

  pause(): void {
    this.shim.pollStop(this.port)
  }

  resume(): void {
    this.shim.pollStart(this.port, POLL_READABLE)
  }

  close(): void {
    this.shim.detach(this.port)
    this.shim.releaseArena(this.arena)
  }

  private roleOfNew(index: number): InterfaceRole {
    this.findRoles()
    return this.roles.getOrInsert(index, NO_ROLE)
  }

  private findRoles(): void {
    const { lab, node, names } = this
    const interfaces = this.listInterfaces()
    if (interfaces === null) return
    const linkOfCable = (alias: string): string | null =>
      names.find(name => cableAlias(name) === alias) ?? null
    const cabled = interfaces.flatMap(({ alias }) => linkOfCable(alias) ?? [])
    const roles = new Map<number, InterfaceRole>()
    for (const { index, name, alias } of interfaces) {
      // A link keeps its first name here if the host renames its interface.
      const received = this.roles.get(index)?.received ?? (names.includes(name) ? name : null)
      if (received === null) roles.set(index, { sent: linkOfCable(alias), received })
      else roles.set(index, { sent: cabled.includes(received) ? null : received, received })
    }
    if (!isDeepStrictEqual(roles, this.roles))
      orThrow(this.shim.packetFilter(this.fd, buildFilter(roles)), `filter the packets of ${node}`)
    this.roles = roles
    const devices = readDevices(lab, node)
    const sentBy = (name: string): number => devices.get(name)?.sent.packets ?? 0
    // Since a link left the cable, the filter has refused the frames that it sent.
    for (const [name, sent] of this.cabled)
      if (!cabled.includes(name)) this.missed += Math.max(0, sentBy(name) - sent)
    this.cabled = new Map(cabled.map(name => [name, sentBy(name)]))
  }

  /** @returns null if the namespace is gone */
  private listInterfaces(): KernelLink[] | null {
    try {
      return this.lab.links(this.node, control => control.list())
    } catch (error) {
      if (error instanceof StackError) return null
      throw error
    }
  }
}

/**
 * A filter that refuses the frames that do not count, so that they take no room, and the socket's count of drops is
 * exact. The frames of an unknown interface pass, which makes it known.
 */
function buildFilter(roles: ReadonlyMap<number, InterfaceRole>): Uint8Array {
  const checks = (direction: keyof InterfaceRole): number[][] => {
    const refused = [...roles].filter(([, role]) => role[direction] === null).slice(0, FILTERED_MAX)
    return [
      [LOAD, 0, 0, INTERFACE_AT],
      ...refused.map(([index], at) => [JUMP_IF_EQUAL, refused.length - at, 0, index]),
      [RETURN, 0, 0, -1],
      [RETURN, 0, 0, 0],
    ]
  }
  const sent = checks('sent')
  const program = [
    [LOAD, 0, 0, TYPE_AT],
    [JUMP_IF_EQUAL, 0, sent.length, PACKET_OUTGOING],
    ...sent,
    ...checks('received'),
  ]
  const view = new DataView(new ArrayBuffer(8 * program.length))
  for (const [at, [code, ifTrue, ifFalse, operand]] of program.entries()) {
    view.setUint16(8 * at, code!, LITTLE_ENDIAN)
    view.setUint8(8 * at + 2, ifTrue!)
    view.setUint8(8 * at + 3, ifFalse!)
    view.setInt32(8 * at + 4, operand!, LITTLE_ENDIAN)
  }
  return new Uint8Array(view.buffer)
}

/**
 * Resets TCP sockets of the guest's kernel. It accepts only a reset with the exact sequence number (RFC 5961 §3), which
 * it reveals in its answer to a stale ACK. This exchange happens next to the device, so no fault can lose it.
 */

import { existsSync, readFileSync } from 'node:fs'
import { endianness } from 'node:os'
import { type AddressWords, formatAddress, isMapped } from '../../../stack/base/address/address.ts'
import { instant } from '../../../stack/base/time.ts'
import type { Timer } from '../../../stack/base/timers.ts'
import { unplayedEvent } from '../../../stack/base/unplayed-event.ts'
import { ACK, IPPROTO_TCP, RST, SYN } from '../../../stack/base/wire.ts'
import { PacketCursor } from '../../../stack/packet/reader.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { type AnyQueue, builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import { tcpPacket } from '../../guard/packets.ts'

export interface SocketEnd {
  readonly address: string
  readonly port: number
  /** The address as a number; IPv4 is mapped into IPv6. */
  readonly bits: bigint
}

export interface GuestSocket {
  readonly local: SocketEnd
  readonly remote: SocketEnd
  /** False while it connects, and once its program has closed it. */
  readonly isOpen: boolean
  /** Only a socket that listens has it. */
  readonly listenerInode?: string
}

/** Pause between probes, in µs, and their most rounds. Linux answers stale segments only twice a second. */
const ROUND_US = 50_000
const ROUNDS_MAX = 100
const [TCP_ESTABLISHED, TCP_SYN_SENT, TCP_CLOSE, TCP_LISTEN] = [1, 2, 7, 10]

const packet = new PacketCursor()

export const socketKey = (local: Omit<SocketEnd, 'bits'>, remote: Omit<SocketEnd, 'bits'>): string =>
  `${local.address} ${local.port} ${remote.address} ${remote.port}`

function readEnd(text: string): SocketEnd {
  const [hex, port] = text.split(':') as [string, string]
  const own = Buffer.from(hex, 'hex')
  if (endianness() === 'LE') own.swap32()
  const bytes = own.length === 4 ? Buffer.concat([Buffer.from('00000000000000000000ffff', 'hex'), own]) : own
  const words = [0, 4, 8, 12].map(at => bytes.readInt32BE(at)) as unknown as AddressWords
  const address = formatAddress({ family: isMapped(words[0], words[1], words[2]) ? 4 : 6, words })
  return { address, port: Number.parseInt(port, 16), bits: BigInt(`0x${bytes.toString('hex')}`) }
}

/** @param pid - a process in the guest */
export function guestSockets(pid: number): GuestSocket[] {
  const files = [`/proc/${pid}/net/tcp`, ...[`/proc/${pid}/net/tcp6`].filter(existsSync)]
  return files
    .flatMap(file => readFileSync(file, 'latin1').trim().split('\n').slice(1))
    .map(line => {
      const fields = line.trim().split(/\s+/)
      const state = Number.parseInt(fields[3]!, 16)
      // A socket that waits for accept(2) has no inode yet.
      const isHeld = fields[9] !== '0' && ![TCP_SYN_SENT, TCP_CLOSE, TCP_LISTEN].includes(state)
      return {
        local: readEnd(fields[1]!),
        remote: readEnd(fields[2]!),
        isOpen: state === TCP_ESTABLISHED || isHeld,
        ...(state === TCP_LISTEN && { listenerInode: fields[9]! }),
      }
    })
}

class SocketResets {
  readonly timer: Timer
  private readonly q: AnyQueue
  readonly left: Map<string, GuestSocket>
  private readonly onDone: () => void
  private rounds = 0

  constructor(q: AnyQueue, sockets: readonly GuestSocket[], onDone: () => void) {
    this.q = q
    this.onDone = onDone
    this.left = new Map(sockets.map(socket => [socketKey(socket.local, socket.remote), socket]))
    this.timer = q.stream.runtime.timer(q, () => this.probe())
  }

  /** A socket is gone once its kernel answers a probe with a reset. */
  probe(): void {
    const { stream } = this.q
    const { timers, clock } = stream.runtime
    if (this.left.size > 0 && this.rounds++ < ROUNDS_MAX) {
      // A sequence number that lies in the window gets no answer, so it changes.
      for (const socket of this.left.values()) this.send(socket, this.rounds << 30, ACK)
      return timers.arm(this.timer, instant(clock.now() + ROUND_US))
    }
    if (this.left.size > 0) {
      const text = `${this.left.size} of the program's sockets could not be reset`
      stream.runtime.deviations.note(unplayedEvent('reset', text))
      stream.runtime.event('warn', 'gateway.unplayed', text)
    }
    stream.remove(this.q)
    this.onDone()
  }

  receive(mp: Mblk): void {
    if (mp.type !== M_DATA) return putnext(this.q, mp)
    packet.read(mp, false)
    if (packet.protocol !== IPPROTO_TCP || packet.sourcePort < 0) return putnext(this.q, mp)
    const { sourcePort, destinationPort, tcpFlags, acknowledgment } = packet
    const key = socketKey(
      { address: formatAddress(packet.source()!), port: sourcePort },
      { address: formatAddress(packet.destination()!), port: destinationPort },
    )
    const socket = this.left.get(key)
    if ((tcpFlags & (RST | SYN)) !== 0) this.left.delete(key)
    if (socket === undefined || (tcpFlags & SYN) !== 0) return putnext(this.q, mp)
    freemsg(mp)
    if ((tcpFlags & RST) === 0) this.send(socket, acknowledgment, RST)
  }

  private send({ local, remote }: GuestSocket, seq: number, flags: number): void {
    const ports = (remote.port << 16) | local.port
    const bytes = tcpPacket(remote.bits, local.bits, { ports, seq, ack: 0, flags })
    const mp = messageFrom(this.q.stream.runtime.arena, bytes, 0, bytes.length, 'edge')
    if (mp !== null) putnext(this.q.other, mp)
  }
}

/** Puts a module on the link until the sockets are gone. It replaces an earlier one, with its `onDone`. */
export function resetSockets(link: Stream, sockets: readonly GuestSocket[], onDone: () => void): void {
  const earlier = link.instances().find(({ queue }) => queue.state instanceof SocketResets)?.queue
  const left = [...sockets, ...((earlier?.state as SocketResets | undefined)?.left.values() ?? [])]
  if (earlier !== undefined) link.remove(earlier)
  const info: ModuleInfo<SocketResets> = builtIn({
    name: 'reset-connections',
    hiwat: 256 * 1024,
    lowat: 64 * 1024,
    superDatagrams: true,
    open: q => new SocketResets(q, left, onDone),
    close: ({ state }) => link.runtime.timers.cancel(state.timer),
    read: { put: (q, mp) => q.state.receive(mp) },
    write: { put: putnext },
  })
  link.insert(info, undefined, link.bottom.next!)
  ;(link.bottom.next!.state as SocketResets).probe()
}

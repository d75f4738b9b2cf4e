/**
 * Keeps each port of the stack from the kernel's programs, with a socket that is bound and does nothing else. Outgoing
 * connections need none. When descriptors get scarce, the kernel is only asked whether a program has the port.
 */
import { readFileSync } from 'node:fs'
import {
  formatAddress,
  isLinkLocal,
  isLoopback,
  isMulticast,
  isUnspecified,
} from '../../../stack/base/address/address.ts'
import { ERRNO, errnoName } from '../../../stack/host/host-error.ts'
import { insideNamespace } from '../../../stack/host/namespace.ts'
import type { Shim } from '../../../stack/host/shim.ts'
import { SOCK_DGRAM, SOCK_STREAM, type SocketCalls } from '../../../stack/host/socket-calls.ts'
import type { PortRange } from '../../../stack/transport/ephemeral-ports.ts'
import type { KernelPorts, PortBinding } from '../../../stack/transport/kernel-ports.ts'
import { PlaceholderTable, portSlot } from './placeholder-table.ts'

const [SOL_IP, IP_FREEBIND, SOL_IPV6, IPV6_V6ONLY] = [0, 15, 41, 26]
const [SOL_SOCKET, SO_REUSEADDR, SO_RCVBUF, SO_BINDTODEVICE] = [1, 2, 8, 25]
const [OFF, ON] = [0, 1].map(value => new Uint8Array(Int32Array.of(value).buffer)) as [Uint8Array, Uint8Array]

/** The bits of a key. The higher ones are a hash of the address, or 0 for a wildcard. */
const [HAS_4, HAS_6, REUSES, HASH_SHIFT] = [1, 2, 4, 3]

/** Ephemeral ports are kept only while a processor keeps fewer ports than this. */
const EPHEMERAL_MAX = 1_024

let descriptorsMax: number | undefined

/** The kernel gives out the lowest free descriptor, so its number tells how many the process has. */
function isScarce(fd: number, isEphemeral: boolean): boolean {
  if (fd < 128) return false
  descriptorsMax ??= Number(
    /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1] ?? 1_024,
  )
  return fd >= descriptorsMax / (isEphemeral ? 4 : 2)
}

function keyOf({ address, ipv6Only, reuses }: PortBinding): number {
  const isAny = isUnspecified(address)
  const families = address.family === 4 ? HAS_4 : isAny && !ipv6Only ? HAS_4 | HAS_6 : HAS_6
  const hash = address.words.reduce((sum, word) => Math.imul(sum ^ word ^ (sum >>> 15), 0x9e3779b1), 1)
  return (isAny ? 0 : (hash >>> HASH_SHIFT || 1) << HASH_SHIFT) | (reuses ? REUSES : 0) | families
}

function overlaps(a: number, b: number): boolean {
  const [one, other] = [a >> HASH_SHIFT, b >> HASH_SHIFT]
  return (a & b & (HAS_4 | HAS_6)) !== 0 && (one === 0 || other === 0 || one === other)
}

export interface PlaceholderSite {
  readonly shim: Shim
  /** A path, or '' for the current one. */
  readonly namespace: string
  readonly device: string
  readonly hasIpv6: boolean
  readonly range: PortRange
  /** The same on all processors of the node. */
  readonly memory: SharedArrayBuffer
  warn(text: string): void
}

export class Placeholders implements KernelPorts {
  readonly range: PortRange
  private readonly site: PlaceholderSite
  private readonly shim: Shim & SocketCalls
  private readonly table: PlaceholderTable
  /** The row of each holder on this processor. */
  private readonly rows = new Map<object, number>()
  private hasWarned = false

  constructor(site: PlaceholderSite) {
    this.site = site
    this.range = site.range
    this.shim = site.shim as Shim & SocketCalls
    this.table = new PlaceholderTable(site.memory)
  }

  take(holder: object, binding: PortBinding): boolean {
    const slot = portSlot(binding.protocol === 'udp', binding.port)
    this.release(holder)
    const row = this.concernsKernel(binding) ? this.table.locked(() => this.reserve(slot, binding)) : -1
    this.table.markTaken(slot)
    if (row === null) return false
    if (row >= 0) this.rows.set(holder, row)
    return true
  }

  release(holder: object): void {
    const row = this.rows.get(holder)
    if (row === undefined) return
    this.rows.delete(holder)
    this.table.locked(() => {
      const fd = this.table.leave(row)
      if (fd >= 0) this.shim.fdClose(fd)
    })
  }

  handOver(port: number): void {
    const slots = [portSlot(false, port), portSlot(true, port)]
    for (const [holder, row] of this.rows) if (slots.includes(this.table.slotOf(row))) this.release(holder)
  }

  wasTaken(isUdp: boolean, port: number): boolean {
    return this.table.wasTaken(portSlot(isUdp, port))
  }

  close(): void {
    for (const holder of this.rows.keys()) this.release(holder)
  }

  /** Each side has its own loopback, and its own copy of a datagram to a group. */
  private concernsKernel({ address, ipv6Only }: PortBinding): boolean {
    if (isLoopback(address) || isMulticast(address)) return false
    if (address.family === 4) return true
    return this.site.hasIpv6 ? !isLinkLocal(address) : isUnspecified(address) && !ipv6Only
  }

  /** @returns the row; -1 if the port is free but not kept; null if a program has it */
  private reserve(slot: number, binding: PortBinding): number | null {
    const { table } = this
    const key = keyOf(binding)
    const same = table.share(slot, other => other === key)
    if (same >= 0) return same
    const fd = this.bind(binding)
    if (fd === -ERRNO.EADDRINUSE) {
      // The stack lets some of its own sockets overlap.
      const own = table.share(slot, other => (other & REUSES) === 0 && overlaps(other, key))
      return own >= 0 ? own : null
    }
    const isEphemeral = binding.isEphemeral === true
    const isReserved =
      fd >= 0 && !isScarce(fd, isEphemeral) && !(isEphemeral && this.rows.size >= EPHEMERAL_MAX)
    const row = isReserved ? table.add(slot, key, fd) : -1
    if (row >= 0) return row
    if (fd >= 0) this.shim.fdClose(fd)
    if (!isEphemeral && !this.hasWarned) {
      this.hasWarned = true
      const reason = fd < 0 ? errnoName(-fd) : 'the node has too many ports or open files'
      this.site.warn(`a Linux program could bind port ${binding.port} too, and would get nothing: ${reason}`)
    }
    return -1
  }

  /** @returns a descriptor, or `-errno` */
  private bind({ protocol, address, ipv6Only, port, reuses }: PortBinding): number {
    const { shim, site } = this
    const family = site.hasIpv6 ? address.family : 4
    const fd = this.open(family, protocol === 'tcp' ? SOCK_STREAM : SOCK_DGRAM)
    if (fd < 0) return fd
    const set = (level: number, option: number, value: Uint8Array): number =>
      shim.socketOption(fd, level, option, value, 1)
    const bind = (): number =>
      shim.socketBind(fd, family === address.family ? formatAddress(address) : '0.0.0.0', port)
    // The kernel may get a new address only after this call.
    if (!isUnspecified(address)) set(SOL_IP, IP_FREEBIND, ON)
    if (family === 6) set(SOL_IPV6, IPV6_V6ONLY, ipv6Only ? ON : OFF)
    if (reuses) set(SOL_SOCKET, SO_REUSEADDR, ON)
    if (protocol === 'udp') {
      // It must not swallow datagrams for 127.0.0.1, or pile up broadcasts.
      set(SOL_SOCKET, SO_BINDTODEVICE, Buffer.from(site.device))
      set(SOL_SOCKET, SO_RCVBUF, OFF)
    }
    let result = bind()
    if (result === -ERRNO.EADDRINUSE && protocol === 'tcp' && !reuses) {
      // The connections of a former server are no obstacle. With the option left on, a later server could listen.
      set(SOL_SOCKET, SO_REUSEADDR, ON)
      result = bind()
      set(SOL_SOCKET, SO_REUSEADDR, OFF)
    }
    if (result >= 0) return fd
    shim.fdClose(fd)
    return result
  }

  private open(family: 4 | 6, type: number): number {
    const { shim, site } = this
    const open = (): number => shim.socketOpen(family, type, 0)
    try {
      return site.namespace === '' ? open() : insideNamespace(shim, site.namespace, open)
    } catch (error) {
      if ((error as { code?: string }).code === 'EMFILE') return -ERRNO.EMFILE
      throw error
    }
  }
}

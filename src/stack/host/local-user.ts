/** Checks whether the caller of a kernel socket is a program of this process's user. Only Linux can name the user. */
import { readFileSync } from 'node:fs'
import { isIP, type Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { addressBytes } from '../base/address/address.ts'
import { openSocketDiag } from './netlink/socket-diag.ts'
import { connectionOwner, type RawEnd, udpPortOwners } from './netlink/socket-owners.ts'
import { isOwnUser } from './own-user.ts'
import { socketOwner, type TcpEnd, udpOwners } from './proc-tcp.ts'
import { clientsRelayedFrom, mayBeRelayed } from './relayed-ports.ts'
import { type Shim, tryShim } from './shim.ts'

/**
 * `own`: this user or root. `other`: another user of this machine, or one who cannot be named, as after the caller has
 * closed its socket, or over UDP. `remote`: another host.
 */
export type CallingUser = 'own' | 'other' | 'remote'

/** No list of callers has it. */
const UNKNOWN_CLIENT = 'an unknown host'

let addon: Shim | null | undefined
const shimOnce = (): Shim | null => (addon === undefined ? (addon = tryShim()) : addon)

/** Without a zone, and a mapped address as IPv4. */
const normalizeEnd = ({ address, port }: TcpEnd): TcpEnd => ({
  address: address.replace(/^::ffff:(?=.*\.)|%.*/gi, ''),
  port,
})

const toRawEnd = ({ address, port }: TcpEnd): RawEnd => ({ address: addressBytes(address), port })

const isLocalAddress = (address: string, destination: string): boolean =>
  address === destination ||
  address === '::1' ||
  address.startsWith('127.') ||
  Object.values(networkInterfaces()).some(all => all?.some(one => one.address === address))

/** @returns undefined if the kernel gives no answer */
function queryKernel<T>(query: (shim: Shim, fd: number) => T, diag?: number): T | undefined {
  const shim = shimOnce()
  if (shim === null) return undefined
  const fd = diag ?? openSocketDiag(shim)
  try {
    return fd < 0 ? undefined : query(shim, fd)
  } catch {
    return undefined
  } finally {
    if (diag === undefined && fd >= 0) shim.fdClose(fd)
  }
}

function userOfConnection(caller: TcpEnd, destination: TcpEnd, diag?: number): CallingUser {
  const ownerOf = (local: TcpEnd, remote: TcpEnd): number | null | undefined =>
    queryKernel((shim, fd) => connectionOwner(shim, fd, toRawEnd(local), toRawEnd(remote)), diag)
  let owner = ownerOf(caller, destination)
  if (owner === undefined) {
    if (!isLocalAddress(caller.address, destination.address)) return 'remote'
    // The slow table also has sockets that are bound to a device, and needs no addon.
    owner = diag === undefined ? socketOwner(caller, destination) : null
  }
  if (owner === null) return 'other'
  // In a user namespace, this process has another ID outside: that of its own end.
  return isOwnUser(owner) || (diag !== undefined && owner === ownerOf(destination, caller)) ? 'own' : 'other'
}

/** The first port that every user may bind. Containers often have 0. */
function firstUnprivilegedPort(): number {
  try {
    return Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'latin1'))
  } catch (error) {
    // Linux has the setting since 4.11.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 1_024
    throw error
  }
}

/**
 * The kernel does not record who sent a datagram, and its socket may be gone by now. So only a privileged port proves
 * anything. The owners of that port are checked too, since a user's program may have the capability to bind it.
 */
function userOfDatagram(caller: TcpEnd, destination: TcpEnd): CallingUser {
  if (!isLocalAddress(caller.address, destination.address)) return 'remote'
  if (!(caller.port < firstUnprivilegedPort())) return 'other'
  const owners =
    queryKernel((shim, fd) => udpPortOwners(shim, fd, toRawEnd(caller))) ?? udpOwners(caller.port)
  return owners.length > 0 && owners.every(isOwnUser) ? 'own' : 'other'
}

/** @param diag - for a TCP socket of another network namespace: a descriptor of {@link openUserLookup} from there */
export function callingUser(protocol: 'tcp' | 'udp', from: TcpEnd, to: TcpEnd, diag?: number): CallingUser {
  const [caller, destination] = [normalizeEnd(from), normalizeEnd(to)]
  try {
    if (process.platform !== 'linux')
      return isLocalAddress(caller.address, destination.address) ? 'own' : 'remote'
    return protocol === 'tcp'
      ? userOfConnection(caller, destination, diag)
      : userOfDatagram(caller, destination)
  } catch {
    // The process has no descriptor left to ask with.
    return 'other'
  }
}

/** @returns the client for which the proxy of a published port makes this TCP connection; null for none */
export function relayedClient(from: TcpEnd, to: TcpEnd): string | null {
  if (!mayBeRelayed(from.port)) return null
  const [caller, destination] = [normalizeEnd(from), normalizeEnd(to)]
  try {
    if (!isLocalAddress(caller.address, destination.address)) return null
    const clients = clientsRelayedFrom(caller.port)
    if (clients.length === 0) return null
    // Another user, or a second name, must not choose the address that is judged.
    const isSure = clients.length === 1 && userOfConnection(caller, destination) === 'own'
    return isSure && isIP(clients[0]!) !== 0 ? clients[0]! : UNKNOWN_CLIENT
  } catch {
    return UNKNOWN_CLIENT
  }
}

/** {@link callingUser} for an accepted connection. */
export function userOfClient(socket: Socket, diag?: number): CallingUser {
  const { remoteAddress, remotePort = 0, localAddress, localPort = 0 } = socket
  if (remoteAddress === undefined || localAddress === undefined) return 'other'
  const caller = { address: remoteAddress, port: remotePort }
  const destination = { address: localAddress, port: localPort }
  if (diag === undefined && relayedClient(caller, destination) !== null) return 'other'
  return callingUser('tcp', caller, destination, diag)
}

/** Opens a descriptor with which one process in another namespace can name this one's users. @returns -1 if it cannot */
export function openUserLookup(): number {
  const shim = shimOnce()
  return shim === null ? -1 : Math.max(-1, openSocketDiag(shim))
}

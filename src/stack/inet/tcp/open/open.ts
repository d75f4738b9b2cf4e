/** Active open (RFC 9293 §3.10.1). */

import {
  formatAddress,
  type IpAddress,
  isMulticast,
  isUnspecified,
  LIMITED_BROADCAST,
  sameAddress,
} from '../../../base/address/address.ts'
import { StackError } from '../../../base/errors.ts'
import { IPPROTO_TCP } from '../../../base/wire.ts'
import { checkWithKernel } from '../../../transport/kernel-ports.ts'
import { type ConnectionSettings, TCP_SETTINGS } from '../../../transport/settings.ts'
import { SYN_SENT } from '../../../transport/states.ts'
import { makeRoomForConnection } from '../close/orphans.ts'
import { wantsEcn } from '../congestion/ecn-need.ts'
import { withinUserTimeout } from '../recover/user-timeout.ts'
import { emitSyn } from '../send/emit.ts'
import { ownOptions } from '../syn-options.ts'
import { setTimer } from '../tables/deadlines.ts'
import { type ConnectionUser, T_RETRANSMIT, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { makeTcb, scaleToOffer } from './establish.ts'
import { holderOf } from './listen.ts'
import { choosePort } from './ports.ts'

export interface ConnectRequest {
  readonly remote: IpAddress
  readonly remotePort: number
  /** Local address (MUST-43). If omitted, IP chooses one (MUST-44). */
  readonly local?: IpAddress | undefined
  /** Local port. If omitted or 0, a free one is chosen (RFC 6056). */
  readonly localPort?: number | undefined
  /** The port may also have a listener. */
  readonly reuseAddress?: boolean | undefined
  readonly settings?: ConnectionSettings | undefined
  readonly user?: ConnectionUser | null | undefined
}

/**
 * Sends a SYN. Either `host.connected` or `host.closed` follows. If IP refuses the segment at once, `host.closed` may
 * be called before this returns.
 * @throws StackError `ERR_BAD_ADDRESS` (MUST-46), `ERR_BAD_ARGUMENT`, `ERR_ADDR_NOT_AVAILABLE` (the local address is
 * not ours, or no port is free), `ERR_NETWORK_UNREACHABLE`, `ERR_ADDR_IN_USE` (the tuple exists), `ERR_NO_BUFFERS` (too
 * many connections)
 */
export function connect(tcp: Tcp, request: ConnectRequest): Tcb {
  checkRemote(tcp, request)
  const local = chooseLocal(tcp, request)
  if (!makeRoomForConnection(tcp)) {
    if (tcp.settings.connectionsMax === TCP_SETTINGS.connectionsMax) tcp.shortages['connect-table-full']++
    throw new StackError('ERR_NO_BUFFERS', `connect: ${tcp.settings.connectionsMax} connections are open`)
  }
  const tcb = makeTcb(tcp, request.settings ?? tcp.connectionDefaults, request.remote.family)
  tcb.user = request.user ?? null
  setTuple(tcp, tcb, request, local)
  tcb.pathMtu = tcp.host.paths.pathMtu(tcb.family, tcb.remote0, tcb.remote1, tcb.remote2, tcb.remote3)
  const { remote0, remote1, remote2, remote3, local0, local1, local2, local3, ports } = tcb
  const { keys } = tcp
  tcb.tsOffset = keys.tsOffset(remote0, remote1, remote2, remote3, local0, local1, local2, local3)
  // The ISN is clock-driven and unpredictable (MUST-8, MUST-9, RFC 6528).
  tcb.sndUna = keys.isn(
    tcp.isnClock,
    remote0,
    remote1,
    remote2,
    remote3,
    local0,
    local1,
    local2,
    local3,
    ports,
  )
  tcb.sndNxt = (tcb.sndUna + 1) | 0
  tcb.options = ownOptions(tcp.settings, scaleToOffer(tcp.settings, tcb.settings), true, wantsEcn(tcp, tcb))
  // Until the peer's window is known, `sndWl2` holds the SYN's send time, for the first RTT sample.
  tcb.sndWl2 = tcp.nowUs
  if (!tcp.connections.add(tcb)) throwInUse(request, tcb.localPort)
  tcb.state = SYN_SENT
  tcp.counters['active-opens']++
  tcb.troubleAt = tcp.clockMs
  setTimer(tcp, tcb, T_RETRANSMIT, (tcp.nowMs + withinUserTimeout(tcp, tcb, tcb.rtoMs)) | 0)
  emitSyn(tcp, tcb)
  return tcb
}

/** MUST-46: refuses a remote address that is not unicast. As on Linux, a multicast group counts as unreachable. */
function checkRemote(tcp: Tcp, { remote, remotePort, localPort }: ConnectRequest): void {
  for (const port of [remotePort, localPort ?? 0]) {
    if (!Number.isInteger(port) || port < 0 || port > 0xffff)
      throw new StackError('ERR_BAD_ARGUMENT', `connect: ${port} is not a port`)
  }
  const broadcast = remote.family === 4 && remote.words[3] === LIMITED_BROADCAST
  if (isMulticast(remote) || broadcast || tcp.host.paths.isBroadcast?.(remote))
    throw new StackError(
      'ERR_NETWORK_UNREACHABLE',
      `connect: ${formatAddress(remote)} is not an address of one host`,
    )
  if (isUnspecified(remote))
    throw new StackError('ERR_BAD_ADDRESS', `connect: ${formatAddress(remote)} cannot be connected to`)
}

/** Picks the local address for the whole connection: the program's choice, or else IP's (MUST-43 to 45). */
function chooseLocal(tcp: Tcp, { remote, remotePort, local, localPort }: ConnectRequest): IpAddress {
  if (local === undefined || isUnspecified(local)) {
    const flow = { protocol: IPPROTO_TCP, localPort: localPort || tcp.counters['active-opens'], remotePort }
    const source = tcp.host.paths.sourceFor(remote, flow)
    if (source !== null) return source
    if (tcp.host.paths.hasRoute(remote))
      throw new StackError(
        'ERR_ADDR_NOT_AVAILABLE',
        `connect: there is no IPv${remote.family} address to reach ${formatAddress(remote)} from`,
        { hint: 'give the link that leads there one' },
      )
    throw new StackError('ERR_NETWORK_UNREACHABLE', `connect: no route to ${formatAddress(remote)}`)
  }
  if (local.family !== remote.family)
    throw new StackError(
      'ERR_BAD_ADDRESS',
      `connect: from ${formatAddress(local)} to ${formatAddress(remote)}`,
    )
  if (!tcp.host.paths.isLocal(local) && !tcp.host.paths.isForeign?.(local))
    throw new StackError('ERR_ADDR_NOT_AVAILABLE', `connect: ${formatAddress(local)} is not this stack's`)
  return local
}

function setTuple(tcp: Tcp, tcb: Tcb, request: ConnectRequest, local: IpAddress): void {
  const [r0, r1, r2, r3] = request.remote.words
  const [l0, l1, l2, l3] = local.words
  tcb.remote0 = r0
  tcb.remote1 = r1
  tcb.remote2 = r2
  tcb.remote3 = r3
  tcb.local0 = l0
  tcb.local1 = l1
  tcb.local2 = l2
  tcb.local3 = l3
  const { remotePort } = request
  const given = request.localPort ?? 0
  const port = given !== 0 ? given : choosePort(tcp, r0, r1, r2, r3, l0, l1, l2, l3, remotePort)
  if (port === 0) throw new StackError('ERR_ADDR_NOT_AVAILABLE', 'connect: every ephemeral port is in use')
  tcb.ports = (port << 16) | remotePort
  // Refuse to connect a socket to itself: its segments would be dropped as a LAND attack.
  if (port === remotePort && sameAddress(request.remote, local)) throwInUse(request, port)
  if (given === 0) {
    if (request.local === undefined) tcp.clientPorts?.add(tcb)
    return
  }
  const mayShare = request.reuseAddress === true || tcp.host.paths.isForeign?.(local)
  const holder = mayShare ? null : holderOf(tcp, local, given)
  if (holder !== null) throw new StackError('ERR_ADDR_IN_USE', `connect: ${holder} is using port ${given}`)
  if (tcp.kernelPorts !== null) checkWithKernel(tcp.kernelPorts, local, given, mayShare === true)
  if (
    tcp.halfOpen.findTuple(r0, r1, r2, r3, l0, l1, l2, l3, tcb.ports) >= 0 ||
    tcp.timeWait.findTuple(r0, r1, r2, r3, l0, l1, l2, l3, tcb.ports) >= 0
  )
    throwInUse(request, port)
}

function throwInUse({ remote, remotePort }: ConnectRequest, port: number): never {
  const to = `${formatAddress(remote)} port ${remotePort}`
  throw new StackError('ERR_ADDR_IN_USE', `connect: there is a connection from port ${port} to ${to} already`)
}

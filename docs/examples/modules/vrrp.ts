// VRRP version 3 (RFC 9568): routers on one link elect the one that has a shared address. It answers with the link's
// own MAC address, as keepalived does by default. In a node file:
//
//   modules: [vrrp.ts]
//   protocols:
//     vrrp: { link: eth0, id: 7, priority: 150, addresses: [10.0.0.100, 'fe80::100', 'fd00::100'] }
import { isIP, isIPv6 } from 'node:net'
import type { PacketModuleOptions } from 'putnext/packet'
import { type BorrowedMblk, getUint8, getUint16, messageBytes } from 'putnext/streams'
import { defineProtocol, type ProtocolPath, type ProtocolPort } from 'putnext/transport'

const ADVERTISEMENT = 0x31 // version 3, type 1
const HEADER_BYTES = 8

const readOptions = (options: PacketModuleOptions) => ({
  link: options.text('link', 'eth0'),
  id: options.integer('id', 1, 255, 1),
  priority: options.integer('priority', 1, 254, 100),
  intervalCs: options.integer('intervalCs', 1, 4_095, 100),
  // §5.2.8: over IPv4 the checksum has no pseudo-header. By default, keepalived includes one all the same, and drops
  // other packets. So a router accepts both forms, and keeps to the pseudo-header once it has seen one.
  pseudoHeader: options.boolean('pseudoHeader', false),
  // A node without addresses takes no part.
  addresses: options.list(
    'addresses',
    item =>
      isIP(options.text(item)) ? options.text(item) : options.refuse(`"${item}" must be an IP address`),
    [],
  ),
})

function bytesOf(address: string): Buffer {
  if (!address.includes(':')) return Buffer.from(address.split('.').map(Number))
  const [head = '', tail = ''] = address
    .replace(/%.*/, '')
    .replace(/\w+/g, group => group.padStart(4, '0'))
    .split('::')
  const hex = tail.replaceAll(':', '')
  return Buffer.from(head.replaceAll(':', '').padEnd(32 - hex.length, '0') + hex, 'hex')
}

/** The state machine of §6.4, for one address family. */
function virtualRouter(port: ProtocolPort, options: ReturnType<typeof readOptions>, family: 4 | 6) {
  const { link, id, priority, intervalCs } = options
  const addresses = options.addresses.filter(address => isIPv6(address) === (family === 6))
  const group = family === 4 ? '224.0.0.18' : 'ff02::12'
  const timer = port.timer(lead)
  let state: 'initialize' | 'backup' | 'active' = 'initialize'
  let activeCs = intervalCs
  let hasPseudoHeader = family === 6 || options.pseudoHeader
  let out: ProtocolPath
  if (addresses.length > 0) port.join(group, link)

  function advertise(claimed: number): void {
    const header = Buffer.of(ADVERTISEMENT, id, claimed, addresses.length, intervalCs >> 8, intervalCs, 0, 0)
    const packet = Buffer.concat([header, ...addresses.map(bytesOf)])
    packet.writeUInt16BE(port.checksum(hasPseudoHeader ? out : null, packet), 6)
    port.send(out, packet)
  }

  function lead(): void {
    state = 'active'
    advertise(priority)
    for (const address of addresses) port.holdAddress(address, link)
    timer.set(10 * intervalCs)
  }

  /** Waits for so many of the active router's intervals. The skew lets the highest priority come first. */
  function follow(intervals: number): void {
    state = 'backup'
    for (const address of addresses) port.releaseAddress(address)
    timer.set(10 * activeCs * (intervals + (256 - priority) / 256))
  }

  return {
    state: () => state,
    input(path: ProtocolPath, data: BorrowedMblk): void {
      if (state === 'initialize' || path.link !== link) return
      // §7.1: a packet that has passed a router has a lower hop limit.
      if (path.hopLimit !== 255) return port.count('wrong-hop-limit')
      const size = messageBytes(data)
      const count = size < HEADER_BYTES ? 0 : getUint8(data, 3) // §5.2.5: at least one address
      if (count === 0 || size < HEADER_BYTES + count * (family === 4 ? 4 : 16)) return port.count('malformed')
      if (getUint8(data, 0) !== ADVERTISEMENT || getUint8(data, 1) !== id) return port.count('not-ours')
      if (port.verifyChecksum(path, data)) hasPseudoHeader = true
      else if (family === 6 || !port.verifyChecksum(null, data)) return port.count('wrong-checksum')
      const theirs = getUint8(data, 2)
      const tie = state === 'active' ? bytesOf(path.remote.address).compare(bytesOf(out.local.address)) : 1
      if ((theirs - priority || tie) > 0) {
        activeCs = getUint16(data, 4) & 0xfff || intervalCs
        follow(3)
      } else if (state === 'active') lead()
      else if (theirs === 0) follow(0)
    },
    linksChanged(): void {
      const own = port.links().find(({ name }) => name === link)?.addresses ?? []
      const isReady = own.some(address =>
        family === 4 ? !address.includes(':') : address.startsWith('fe80:'),
      )
      if (isReady && addresses.length > 0) {
        out = port.pathTo(group, { link, hopLimit: 255, trafficClass: 0xc0 })
        if (state === 'initialize') follow(3)
      } else {
        follow(0)
        timer.cancel()
        state = 'initialize'
      }
    },
    // Priority 0 lets a backup take over at once.
    stop: () => state === 'active' && advertise(0),
  }
}

export const vrrp = defineProtocol({
  name: 'vrrp',
  over: { ip: 112 },
  options: readOptions,
  start(port, options) {
    const routers = { 4: virtualRouter(port, options, 4), 6: virtualRouter(port, options, 6) }
    return {
      input: (path, data) => routers[path.remote.family].input(path, data),
      linksChanged: () => Object.values(routers).forEach(router => void router.linksChanged()),
      stop: () => Object.values(routers).forEach(router => void router.stop()),
      describe: () => ({ ipv4: routers[4].state(), ipv6: routers[6].state() }),
    }
  },
})

export const compliance = { open: { addresses: ['192.0.2.100', 'fe80::100'] }, ends: [{ priority: 150 }, {}] }

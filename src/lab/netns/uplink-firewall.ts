/**
 * Finds out by trying whether this host's firewall lets a lab's NAT uplink pass. The probes cross the firewall like any
 * packet of the lab. Rules in the lab's own table then count and drop them, so none leaves the host.
 *
 * The probes cover only TCP port 443 and UDP port 53. They can miss rules for other ports, for particular destinations,
 * or for replies on a named interface.
 */
import { createSocket, type Socket } from 'node:dgram'
import { readSync, writeSync } from 'node:fs'
import { connect, type LookupFunction } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { attempt } from '../../node/base/attempt.ts'
import { onKernel } from '../../stack/base/on-kernel.ts'
import { IPPROTO_UDP } from '../../stack/base/wire.ts'
import { addressIn, freeSubnet } from '../../stack/host/guest/subnets.ts'
import { insideNamespace } from '../../stack/host/namespace.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import { inspectTunNode } from '../../stack/host/privilege.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { openTun } from '../../stack/host/tun.ts'
import { nft } from './nft.ts'
import { isNatDevice, type NatEnds } from './uplink-nat.ts'

/** Addresses for documentation (RFC 5737). They take the default route, unless the lab or the host uses them. */
const EXTERNAL_SUBNETS = ['203.0.113.0/24', '198.51.100.0/24', '192.0.2.0/24']
const PORTS = { tcp: 443, udp: 53 } as const
/** Longest wait for a probe, in ms. The kernel normally forwards it before the call that sends it returns. */
const WAIT_MS = 1_000
const POLL_MS = 20
/** A transparent proxy takes packets in at the first hook. The second comes after all filters, and just before NAT. */
const HOOKS = ['input', 'postrouting']

interface ProbeContext {
  readonly shim: Shim
  readonly host: LinkControl
  /** Path of the namespace that has the uplink's device. */
  readonly namespace: string
  readonly ends: NatEnds
  readonly farSubnet: string
}

/** Call it before the nodes start: meanwhile, all of the lab's packets are dropped. @returns what is blocked, or null */
export async function blockedByFirewall(
  shim: Shim,
  namespace: string,
  ends: NatEnds,
  takenPrefixes: readonly string[],
): Promise<string | null> {
  const { table, node, device } = ends
  using host = new LinkControl(shim)
  const probing = { shim, host, namespace, ends, farSubnet: freeSubnet(EXTERNAL_SUBNETS, takenPrefixes) }
  const target = outsideAddress(probing)
  if (target === undefined) return null
  const rules = [
    `oifname "${probeDeviceName(device)}" accept`,
    ...Object.keys(PORTS).map(protocol => `ip saddr ${node} ip protocol ${protocol} counter drop`),
  ].join('; ')
  const chains = HOOKS.map(hook => `chain probe-${hook} { type filter hook ${hook} priority 99; ${rules}; }`)
  nft(`table ip ${table} {\n${chains.join('\n')}\n}`)
  try {
    return (await blockedOutbound(probing, target)) ?? (await blockedInbound(probing))
  } finally {
    const names = HOOKS.map(hook => `chain ip ${table} probe-${hook}`)
    nft(names.map(name => `flush ${name}\ndelete ${name}\n`).join(''))
  }
}

/** An address to which the host would forward: behind its default route, or else in another of its networks. */
function outsideAddress({ host, farSubnet }: ProbeContext): string | undefined {
  const networks = host
    .routes()
    .filter(
      ({ to, type, device = '' }) => type === undefined && /^[1-9]\d*\./.test(to) && !isNatDevice(device),
    )
  return [farSubnet, ...networks.map(({ to }) => to)]
    .flatMap(subnet => [1, 2, 0].map(digits => addressIn(subnet, digits)))
    .find(address => host.routes(address).some(({ type }) => type === undefined))
}

/** Asks once more after the time is over, since this process may have been kept waiting. */
async function pollUntil(hasHappened: () => boolean): Promise<boolean> {
  for (const end = performance.now() + WAIT_MS; performance.now() < end; await delay(POLL_MS))
    if (hasHappened()) return true
  return hasHappened()
}

/** Answers at once, so that Node opens the socket while this thread is in the lab's namespace. */
function lookup(
  address: string,
  _options: unknown,
  done: (error: null, address: string, family: 4) => void,
): void {
  done(null, address, 4)
}

/** @returns a socket of the lab that has sent one packet */
function sendDatagram({ shim, namespace, ends }: ProbeContext, to: string): Socket {
  const socket = onKernel(() => createSocket({ type: 'udp4', lookup })).on('error', () => {})
  insideNamespace(shim, namespace, () => socket.bind({ address: ends.node, exclusive: true }))
  socket.send('probe', PORTS.udp, to)
  return socket
}

async function blockedOutbound(probing: ProbeContext, to: string): Promise<string | null> {
  const { shim, namespace, ends } = probing
  const udp = sendDatagram(probing, to)
  // Given an address instead of a name, Node would open the socket later.
  const lookupTarget: LookupFunction = (_name, options, done) => lookup(to, options, done)
  const endpoint = { host: 'probe', port: PORTS.tcp, lookup: lookupTarget, autoSelectFamily: false }
  const tcp = insideNamespace(shim, namespace, () => onKernel(() => connect(endpoint))).on('error', () => {})
  let missing = Object.entries(PORTS)
  try {
    await pollUntil(() => {
      const listing = nft(`list table ip ${ends.table}`)
      missing = missing.filter(
        ([name]) => !new RegExp(`protocol ${name} counter packets [1-9]`).test(listing),
      )
      return missing.length === 0
    })
  } finally {
    udp.close()
    tcp.destroy()
  }
  const kinds = missing.map(([name, port]) => `${name.toUpperCase()} to port ${port}`)
  return kinds.length === 0 ? null : `packets from the lab (${kinds.join(', ')})`
}

const probeDeviceName = (device: string): string => `probe${device.slice(2)}`

/**
 * No reply can be made to arrive on the host's real interface, so a temporary device returns the probe. If the probe
 * does not get there, the firewall's rules name interfaces, and this device proves nothing about the real one.
 */
async function blockedInbound(probing: ProbeContext): Promise<string | null> {
  const { shim, host, ends } = probing
  if (inspectTunNode().state !== 'ok') return null
  const { fd, name } = openTun(shim, { name: probeDeviceName(ends.device), vnetHeader: false })
  let socket: Socket | undefined
  try {
    // Labs that start together need different addresses.
    const to = addressIn(probing.farSubnet, 3 + (host.get(name).index % 250))
    host.setUp(name)
    host.addRoute({ to: `${to}/32`, device: name })
    let hasReturned = false
    socket = sendDatagram(probing, to).on('message', () => {
      hasReturned = true
    })
    if (!(await pollUntil(() => reflect(fd)))) return null
    if (await pollUntil(() => hasReturned)) return null
    // A datagram that waits in the socket is reported in the next turn of the event loop.
    await delay(POLL_MS)
    return hasReturned ? null : 'replies to the lab'
  } finally {
    socket?.close()
    shim.fdClose(fd)
  }
}

/** @returns the next packet of the device, or null if none waits */
function readPacket(fd: number): Buffer | null {
  const packet = Buffer.alloc(1_500)
  return attempt(() => packet.subarray(0, readSync(fd, packet))) ?? null
}

/** Returns a waiting datagram to its sender. Swapping addresses and ports keeps the checksums right. */
function reflect(fd: number): boolean {
  const [PROTOCOL, ADDRESSES, UDP_PORTS] = [9, 12, 20]
  let packet = readPacket(fd)
  // The kernel also sends its own IPv6 packets into a new device.
  while (packet !== null && (packet[0] !== 0x45 || packet[PROTOCOL] !== IPPROTO_UDP)) packet = readPacket(fd)
  if (packet === null) return false
  const addresses = packet.subarray(ADDRESSES, ADDRESSES + 8)
  const ports = packet.subarray(UDP_PORTS, UDP_PORTS + 4)
  addresses.swap64().swap32()
  ports.swap32().swap16()
  return writeSync(fd, packet) === packet.length
}

/** Decides the reply to a DHCP message, as a server (RFC 2131 §4.3) or as a proxy (PXE 2.1 §2.2). A core without I/O. */

import type { LimitReporter } from '../../../node/services/service-limit.ts'
import { formatV4Word } from '../../../stack/base/address/address.ts'
import {
  DHCP_ACK,
  DHCP_BOOT_URL,
  DHCP_DECLINE,
  DHCP_DISCOVER,
  DHCP_INFORM,
  DHCP_NAK,
  DHCP_OFFER,
  DHCP_RELEASE,
  DHCP_REQUEST,
  OPTION,
} from '../../../stack/base/dhcp.ts'
import { IPXE_FILES } from './contract.ts'
import {
  type ClientMessage,
  type ReplyOption,
  type ServerMessage,
  textOption,
  wordsOption,
} from './dhcp-message.ts'
import { bootUrl, scriptUrl } from './ipxe-script.ts'
import type { SubnetLeases } from './leases.ts'
import type { BootMachines } from './machines.ts'
import { isHostIn, isInNetwork, parseAddressWord, type WordPrefix } from './settings.ts'

/** PXE's discovery control: load the file of this reply, without a menu or a search for boot servers. */
const SKIP_DISCOVERY: ReplyOption = [OPTION.vendor, Uint8Array.of(6, 1, 8, OPTION.end)]
/** Saves iPXE its wait for the offer of a proxy. */
const NO_PROXY: ReplyOption = [OPTION.ipxe, Uint8Array.of(176, 1, 1)]

export interface DhcpSetup {
  /** Empty for a proxy. */
  readonly subnets: readonly SubnetLeases[]
  readonly machines: BootMachines
  /** TCP port of the HTTP server. */
  readonly port: number
  readonly warn: LimitReporter
}

/** The circumstances of a message. */
export interface DhcpArrival {
  /** The addresses of the link on which it arrived; at least one. */
  readonly addresses: readonly WordPrefix[]
  readonly isBroadcast: boolean
  /** True if the message came to port 4011. */
  readonly isForProxy: boolean
  readonly nowMs: number
}

/** A reply, or the counter for a message that gets none. */
export type DhcpOutcome = ServerMessage | 'ignored' | 'not-admitted' | 'no-address' | 'released' | 'declined'

export function replyTo(setup: DhcpSetup, message: ClientMessage, arrival: DhcpArrival): DhcpOutcome {
  const { loader, mac } = message
  if (loader !== null) setup.machines.recordStep(mac, loader === 'ipxe' ? loader : 'firmware', arrival.nowMs)
  return setup.subnets.length === 0
    ? proxyReply(setup, message, arrival)
    : serverReply(setup, message, arrival)
}

function bootFileOf(
  { machines, port }: DhcpSetup,
  { loader, mac }: ClientMessage,
  server: number,
): string | null {
  if (loader === null || machines.find(mac) === null) return null
  return loader === 'ipxe' ? scriptUrl(bootUrl(server, port), mac) : IPXE_FILES[loader]
}

const wantsUrl = ({ options }: ClientMessage): boolean =>
  options.get(OPTION.wanted)?.includes(DHCP_BOOT_URL) === true

function proxyReply(
  setup: DhcpSetup,
  message: ClientMessage,
  { addresses, isForProxy }: DhcpArrival,
): DhcpOutcome {
  const server = (addresses.find(one => isInNetwork(one, message.client)) ?? addresses[0]!).address
  const url = textOption(DHCP_BOOT_URL, bootUrl(server, setup.port))
  if (message.loader === null)
    return message.type === DHCP_INFORM && wantsUrl(message)
      ? { type: DHCP_ACK, server, options: [url] }
      : 'ignored'
  if (!(isForProxy ? [DHCP_REQUEST, DHCP_INFORM] : [DHCP_DISCOVER]).includes(message.type)) return 'ignored'
  const file = bootFileOf(setup, message, server)
  if (file === null) return 'not-admitted'
  // Some UEFI firmware ignores an offer with the discovery control. Without it, all of them ask at port 4011.
  const control = message.loader === 'bios' || message.loader === 'ipxe' ? [SKIP_DISCOVERY] : []
  const options = [textOption(OPTION.vendorClass, 'PXEClient'), ...control, url]
  return { type: isForProxy ? DHCP_ACK : DHCP_OFFER, server, file, options }
}

/**
 * The subnets that the client may be in: the relay's, else that of a client that renews directly, else the link's. Those
 * that know the client come first, and that of its fixed address excludes the others.
 */
function subnetsFor(
  { subnets }: DhcpSetup,
  { relay, client, mac }: ClientMessage,
  { addresses: own, isBroadcast, nowMs }: DhcpArrival,
): SubnetLeases[] {
  const addresses = own.map(one => one.address)
  const witnesses = relay !== 0 ? [relay] : client !== 0 && !isBroadcast ? [client] : addresses
  const all = subnets.filter(({ prefix }) => witnesses.some(address => isInNetwork(prefix, address)))
  for (const subnet of all) for (const address of [relay, ...addresses]) subnet.reserve(address)
  const fixedSubnet = all.find(one => one.hasFixedAddress(mac, nowMs))
  return fixedSubnet ? [fixedSubnet] : all.sort((a, b) => Number(b.hasClient(mac)) - Number(a.hasClient(mac)))
}

const serverAddressIn = ({ prefix }: SubnetLeases, { addresses }: DhcpArrival): number =>
  (addresses.find(one => isInNetwork(prefix, one.address)) ?? addresses[0]!).address

/** RFC 2131 §4.3.1: the address comes from any subnet of the client's link. */
function offerReply(setup: DhcpSetup, message: ClientMessage, arrival: DhcpArrival): DhcpOutcome {
  const { mac, requested } = message
  const subnets = subnetsFor(setup, message, arrival)
  const held = subnets
    .find(one => one.fixed.has(mac) && !one.hasFixedAddress(mac, arrival.nowMs))
    ?.fixed.get(mac)
  const hint = 'see "putnext boot leases"'
  if (held !== undefined)
    setup.warn(
      'boot.address-held',
      `the fixed address of ${mac}, ${formatV4Word(held)}, is not free yet: ${hint}`,
    )
  for (const subnet of subnets) {
    const yours = subnet.offer(mac, requested, arrival.nowMs)
    if (yours !== 0)
      return settingsReply(setup, message, subnet, {
        type: DHCP_OFFER,
        server: serverAddressIn(subnet, arrival),
        yours,
      })
  }
  const full = subnets.flatMap(({ config }) => (config.pool === undefined ? [] : config.subnet))
  if (full.length > 0)
    setup.warn('boot.no-address', `no address is free for ${mac} in ${full.join(', ')}: ${hint}`)
  return subnets.length === 0 ? 'ignored' : 'no-address'
}

function serverReply(setup: DhcpSetup, message: ClientMessage, arrival: DhcpArrival): DhcpOutcome {
  const { type, mac, client, requested } = message
  if (type === DHCP_DISCOVER) return offerReply(setup, message, arrival)
  const { nowMs } = arrival
  const candidates = subnetsFor(setup, message, arrival)
  const subnet = candidates.find(one => isInNetwork(one.prefix, requested || client)) ?? candidates[0]
  if (subnet === undefined) return 'ignored'
  const server = message.server || serverAddressIn(subnet, arrival)
  if (!arrival.addresses.some(one => one.address === server)) {
    for (const one of candidates) one.withdraw(mac)
    return 'ignored'
  }
  const grant = (kind: number, yours: number): ServerMessage =>
    settingsReply(setup, message, subnet, { type: kind, server, yours })
  switch (type) {
    case DHCP_REQUEST: {
      const address = requested || client
      const verdict = checkRequest(subnet, message, address, nowMs)
      if (verdict !== 'granted')
        return verdict === 'refused' ? { type: DHCP_NAK, server, options: [] } : verdict
      subnet.bind(mac, address, message.hostName, nowMs)
      return grant(DHCP_ACK, address)
    }
    case DHCP_DECLINE:
      if (!subnet.end(mac, requested, 'declined', nowMs)) return 'ignored'
      setup.warn(
        'boot.declined',
        `${mac} found another host at ${formatV4Word(requested)}: keep that address out of the pool`,
      )
      return 'declined'
    case DHCP_RELEASE:
      return subnet.end(mac, client, 'released', nowMs) ? 'released' : 'ignored'
    case DHCP_INFORM:
      return isHostIn(subnet.prefix, client) ? grant(DHCP_ACK, 0) : 'ignored'
    default:
      return 'ignored'
  }
}

/** RFC 2131 §4.3.2. */
function checkRequest(
  subnet: SubnetLeases,
  { mac, server, client }: ClientMessage,
  address: number,
  nowMs: number,
) {
  if (!isHostIn(subnet.prefix, address)) return 'refused'
  // An unknown client may have its lease from another server. One that renews an address of our pool has it from us.
  const isOurs = server !== 0 || subnet.hasClient(mac) || (client !== 0 && subnet.isInRange(address))
  if (!isOurs) return 'ignored'
  return subnet.mayLease(mac, address, nowMs) ? 'granted' : 'refused'
}

/** Completes a reply with the settings of the subnet and of the machine. */
function settingsReply(
  setup: DhcpSetup,
  message: ClientMessage,
  { config, prefix }: SubnetLeases,
  reply: Required<Pick<ServerMessage, 'type' | 'server' | 'yours'>>,
): ServerMessage {
  const seconds = config.lease / 1_000
  const times = [
    wordsOption(OPTION.lease, seconds),
    wordsOption(OPTION.renewal, seconds / 2),
    wordsOption(OPTION.rebinding, seconds * 0.875),
  ]
  const file = bootFileOf(setup, message, reply.server)
  const options = [
    ...(reply.yours === 0 ? [] : times),
    wordsOption(OPTION.mask, prefix.mask),
    ...(config.router === undefined ? [] : [wordsOption(OPTION.router, parseAddressWord(config.router))]),
    ...(wantsUrl(message) ? [textOption(DHCP_BOOT_URL, bootUrl(reply.server, setup.port))] : []),
    wordsOption(OPTION.dns, ...config.dns.map(one => parseAddressWord(one))),
    textOption(OPTION.hostName, setup.machines.listed.get(message.mac)?.name ?? ''),
    textOption(OPTION.domain, config.domain ?? ''),
    ...(file !== null && message.loader === 'ipxe' ? [NO_PROXY] : []),
  ]
  return { ...reply, options, ...(file === null ? {} : { file }) }
}

/**
 * A lab's uplink from one of its namespaces to this host, which forwards the packets with its own address as the source.
 * nftables does NAT on both sides, so the host sees one address for the whole lab.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { unless } from '../../node/base/attempt.ts'
import { crc32c } from '../../stack/base/crc32c.ts'
import { StackError } from '../../stack/base/errors.ts'
import { addressIn, FALLBACK_SUBNETS, freeSubnet } from '../../stack/host/guest/subnets.ts'
import { insideNamespace } from '../../stack/host/namespace.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { setSysctl } from '../../stack/host/sysctl.ts'
import { UPLINK_DEVICE, UPLINK_RESOLVER } from '../file/stack-uplink.ts'
import { type LabDirectory, otherTopologies } from '../state/lab-directory.ts'
import type { Topology } from '../topology/topology.ts'
import {
  type FormerSettings,
  formerSettings,
  guardChains,
  hostInterfaces,
  restoreForwarding,
  startForwarding,
} from './host-forwarding.ts'
import type { NamespaceSite } from './namespaces.ts'
import { nft } from './nft.ts'

/** Name of a file that exists if forwarding is on only for labs. Its lines are the host's former settings. */
const FORWARDING_MARKER = 'forwarding-was-off'
/** Number of subnets in 10.75.0.0/16, with four addresses for each lab. */
const SUBNETS = 2 ** 14

export interface NatEnds {
  readonly table: string
  readonly device: string
  readonly subnet: string
  readonly host: string
  readonly node: string
}

interface NatSubnets {
  readonly requested?: string | undefined
  readonly used: readonly string[]
}

function chooseNatEnds(lab: string, { requested, used }: NatSubnets = { used: [] }): NatEnds {
  const number = crc32c(new TextEncoder().encode(lab)) >>> 0
  const first = (number % SUBNETS) * 4
  const cidrIn = (subnet: string): string => `${addressIn(subnet, first & 255)}/30`
  const choices = requested ? [requested] : [`10.75.${first >> 8}.0/24`, ...FALLBACK_SUBNETS]
  const subnet = freeSubnet(choices.map(cidrIn), used)
  return {
    table: `putnext-${lab}`,
    device: `pn${number.toString(16)}`,
    subnet,
    host: addressIn(subnet, 1),
    node: addressIn(subnet, 2),
  }
}

/** Returns true for an interface of this host that leads into a lab. */
export const isNatDevice = (name: string): boolean => /^pn[0-9a-f]+$/.test(name)

/** @throws StackError if nftables is missing or the host refuses an operation */
export function makeNat(
  site: NamespaceSite,
  directory: LabDirectory,
  namespace: string,
  subnets: NatSubnets,
): NatEnds {
  if (findProgram(['nft']) === null)
    throw new StackError('ERR_NOT_FOUND', 'an uplink needs nft(8)', {
      hint: 'install nftables, or write "uplink: {node: NODE, via: gateway}"',
    })
  const ends = chooseNatEnds(directory.lab, subnets)
  const { device, host, node, table } = ends
  // A lab that ends once our interface exists leaves forwarding on for us, and takes its note of the settings along.
  const former = formerSettings(site.shim)
  using outside = new LinkControl(site.shim)
  using inside = new LinkControl(site.shim, namespace)
  outside.createVeth(device, { name: UPLINK_DEVICE, namespace })
  // The uplink carries only IPv4. With IPv6, a node could advertise itself as the host's router.
  if (existsSync('/proc/sys/net/ipv6')) setSysctl(site.shim, '', `net.ipv6.conf.${device}.disable_ipv6`, 1)
  outside.set(device, { alias: site.mark, up: true })
  outside.addAddress(device, `${host}/30`)
  inside.set(UPLINK_DEVICE, { alias: site.mark, up: true })
  inside.addAddress(UPLINK_DEVICE, `${node}/30`)
  inside.addRoute({ to: '0.0.0.0/0', via: host, device: UPLINK_DEVICE })
  forwardOnHost(site.shim, directory, ends, formerSettings(site.shim) ?? former)
  const rules = [UPLINK_DEVICE, UPLINK_RESOLVER.device].map(name => masquerade(table, `oifname "${name}"`))
  insideNamespace(site.shim, namespace, () => nft(rules.join('')))
  return ends
}

/** Lets the lab's connections out, and no others in, except those that the host's own rules redirect there. */
function forwardOnHost(
  shim: Shim,
  directory: LabDirectory,
  { table, device, subnet }: NatEnds,
  former: FormerSettings | null,
): void {
  if (former !== null) writeFileSync(join(directory.path, FORWARDING_MARKER), former.join('\n'))
  using links = new LinkControl(shim)
  const bridges = links
    .list()
    .flatMap(({ kind, name }) => (kind === 'bridge' && !name.includes('"') ? [name] : []))
  nft(`${deleteTableRules(table)}${masquerade(table, `ip saddr ${subnet} oifname != "${device}"`)}
table ip ${table} {
  chain across {
    type filter hook forward priority 0
    iifname "${device}" ip saddr != ${subnet} drop
    oifname "${device}" ct state established,related accept
    oifname "${device}" ct status dnat accept
    oifname "${device}" drop
  }
  ${former === null ? '' : guardChains(former, bridges)}
}
`)
  if (former !== null) startForwarding(shim)
}

const deleteTableRules = (table: string): string => `table ip ${table}\ndelete table ip ${table}\n`

const masquerade = (table: string, match: string): string => `table ip ${table} {
  chain out {
    type nat hook postrouting priority 100
    ${match} masquerade
  }
}
`

const hasNat = (topology: Topology | null): boolean =>
  topology?.uplink !== undefined && topology.uplinkVia !== 'gateway'

/** Removes the parts that do not end with the lab's namespaces. May be called again. */
export function removeNat(directory: LabDirectory, shim: Shim): void {
  if (!hasNat(directory.readTopology())) return
  const { table, device } = chooseNatEnds(directory.lab)
  const file = join(directory.path, FORWARDING_MARKER)
  if (existsSync(file)) {
    const former = readFileSync(file, 'utf8')
    // The last lab turns forwarding off, and does so before its rules go.
    if (!hostInterfaces().some(name => name !== device && isNatDevice(name)))
      restoreForwarding(shim, former.split('\n').filter(Boolean))
    else
      for (const heir of otherTopologies(directory).filter(hasNat))
        handOverForwarding(directory, heir, former)
    rmSync(file)
  }
  if (findProgram(['nft']) !== null) nft(deleteTableRules(table))
}

/** A lab lacks the file if it, or the lab before it, was started by a release whose tables note no settings. */
function handOverForwarding(directory: LabDirectory, heir: Topology, former: string): void {
  const path = join(directory.path, '..', heir.name, FORWARDING_MARKER)
  unless(['EEXIST', 'ENOENT'], () => writeFileSync(path, former, { flag: 'wx' }))
}

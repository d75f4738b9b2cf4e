/**
 * A lab's uplink from one node's namespace to this host, which forwards the packets with its own address as the source.
 * nftables does NAT on both sides, so the host sees one address for the whole lab.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32c } from '../../stack/base/crc32c.ts'
import { StackError } from '../../stack/base/errors.ts'
import { addressIn, freeSubnet, SPARE_SUBNETS } from '../../stack/host/guest/subnets.ts'
import { insideNamespace } from '../../stack/host/namespace.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { getSysctl, setSysctl } from '../../stack/host/sysctl.ts'
import { UPLINK_DEVICE, UPLINK_RESOLVER } from '../file/stack-uplink.ts'
import { type LabDirectory, otherTopologies } from '../state/lab-directory.ts'
import type { Topology } from '../topology/topology.ts'
import type { NamespaceSite } from './namespaces.ts'

const FORWARD = 'net.ipv4.ip_forward'
/** Name of a marker file: forwarding was off on the host until this lab turned it on. */
const TURNED_ON = 'forwarding-was-off'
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
  readonly given?: string | undefined
  readonly taken: readonly string[]
}

function endsOf(lab: string, { given, taken }: NatSubnets = { taken: [] }): NatEnds {
  const number = crc32c(new TextEncoder().encode(lab)) >>> 0
  const first = (number % SUBNETS) * 4
  const within = (subnet: string): string => `${addressIn(subnet, first & 255)}/30`
  const choices = given ? [given] : [`10.75.${first >> 8}.0/24`, ...SPARE_SUBNETS]
  const subnet = freeSubnet(choices.map(within), taken)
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
  const ends = endsOf(directory.lab, subnets)
  const { device, host, node, subnet, table } = ends
  const outside = new LinkControl(site.shim)
  const inside = new LinkControl(site.shim, namespace)
  try {
    outside.createVeth(device, { name: UPLINK_DEVICE, namespace })
    outside.set(device, { alias: site.mark, up: true })
    outside.addAddress(device, `${host}/30`)
    inside.set(UPLINK_DEVICE, { alias: site.mark, up: true })
    inside.addAddress(UPLINK_DEVICE, `${node}/30`)
    inside.addRoute({ to: '0.0.0.0/0', via: host, device: UPLINK_DEVICE })
  } finally {
    outside.close()
    inside.close()
  }
  if (getSysctl(site.shim, '', FORWARD) === '0') {
    writeFileSync(join(directory.path, TURNED_ON), '')
    setSysctl(site.shim, '', FORWARD, 1)
  }
  nft(
    `table ip ${table}\ndelete table ip ${table}\n${masquerade(table, `ip saddr ${subnet} oifname != "${device}"`)}`,
  )
  const rules = [UPLINK_DEVICE, UPLINK_RESOLVER.device].map(name => masquerade(table, `oifname "${name}"`))
  insideNamespace(site.shim, namespace, () => nft(rules.join('')))
  return ends
}

const masquerade = (table: string, what: string): string => `table ip ${table} {
  chain out {
    type nat hook postrouting priority 100
    ${what} masquerade
  }
}
`

/** @returns the output */
export function nft(rules: string): string {
  const { status, stdout, stderr } = spawnSync('nft', ['-f', '-'], { input: rules, encoding: 'utf8' })
  if (status !== 0) throw new StackError('ERR_HOST', `nft refuses the rules of the uplink: ${stderr.trim()}`)
  return stdout
}

const hasNat = (topology: Topology | null): boolean =>
  topology?.uplink !== undefined && topology.uplinkVia !== 'gateway'

/** Removes the parts that do not end with the lab's namespaces. May be called again. */
export function removeNat(directory: LabDirectory, shim: Shim): void {
  if (!hasNat(directory.readTopology())) return
  const { table } = endsOf(directory.lab)
  if (findProgram(['nft']) !== null) nft(`table ip ${table}\ndelete table ip ${table}\n`)
  if (existsSync(join(directory.path, TURNED_ON))) {
    // The last lab that needs forwarding turns it off.
    const heir = otherTopologies(directory).find(hasNat)
    if (heir === undefined) setSysctl(shim, '', FORWARD, 0)
    else writeFileSync(join(directory.path, '..', heir.name, TURNED_ON), '')
    rmSync(join(directory.path, TURNED_ON))
  }
}

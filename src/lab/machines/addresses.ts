/** Chooses the address at which the other machines reach a machine. The probe of the tunnels then tests the choice. */
import { BlockList, isIP } from 'node:net'
import { StackError } from '../../stack/base/errors.ts'
import { cidrAddress, familyOf, isCidr, prefixLength } from '../topology/addressing.ts'

/** Addresses that mean nothing to another machine. */
const LOCAL_NETWORKS = ['127.0.0.0/8', '::1', 'fe80::/10']

/**
 * @param networks - networks such as `192.0.2.0/24`, or single addresses
 * @returns a test for an address
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function inNetworks(networks: readonly string[]): (address: string) => boolean {
  const list = new BlockList()
  for (const text of networks) {
    if (isIP(text) !== 0) list.addAddress(text, `ipv${familyOf(text)}`)
    else if (isCidr(text)) list.addSubnet(cidrAddress(text), prefixLength(text), `ipv${familyOf(text)}`)
    else
      throw new StackError('ERR_BAD_ARGUMENT', `--network cannot be "${text}"`, {
        hint: 'write a network such as 192.0.2.0/24, or an address',
      })
  }
  return address => list.check(address, `ipv${familyOf(address)}`)
}

const isLocal = inNetworks(LOCAL_NETWORKS)

export interface MachineAddresses {
  readonly name: string
  /** All addresses of the machine, such as `192.0.2.1/24`. */
  readonly cidrs: readonly string[]
  /** The address at which the engine has reached the machine. */
  readonly loginAddress?: string | undefined
}

/** @returns the addresses that tunnels may use, those of IPv4 first */
function usableCidrs({ name, cidrs }: MachineAddresses, networks: readonly string[]): string[] {
  const isUsable = networks.length > 0 ? inNetworks(networks) : (address: string) => !isLocal(address)
  const usable = cidrs.filter(cidr => isUsable(cidrAddress(cidr)))
  if (usable.length > 0) return usable.sort((a, b) => familyOf(a) - familyOf(b))
  const wanted = networks.length > 0 ? `in ${networks.join(' or ')}` : 'that other machines can reach'
  throw new StackError('ERR_ADDR_NOT_AVAILABLE', `the machine ${name} has no address ${wanted}`, {
    hint: `choose among its addresses with --network: ${cidrs.join(', ')}`,
  })
}

/** @returns the machine's own address, with its prefix, at which the engine has reached it */
const loginCidr = ({ cidrs, loginAddress }: MachineAddresses): string | undefined =>
  loginAddress === undefined ? undefined : cidrs.find(cidr => inNetworks([loginAddress])(cidrAddress(cidr)))

/**
 * A machine that was reached at an address that it lacks is behind NAT. It keeps its own addresses unless `--network`
 * names the outer one, or a machine without NAT is in none of its subnets: a cloud's machines share a private network.
 */
function withNatAddresses(
  machines: readonly MachineAddresses[],
  networks: readonly string[],
): MachineAddresses[] {
  const reached = machines.filter(({ loginAddress }) => loginAddress !== undefined && !isLocal(loginAddress))
  const direct = reached.filter(machine => loginCidr(machine) !== undefined)
  return machines.map(machine => {
    if (!reached.includes(machine) || direct.includes(machine)) return machine
    const { cidrs, loginAddress } = machine
    const outer = `${loginAddress}/${familyOf(loginAddress!) === 4 ? 32 : 128}`
    if (networks.length > 0) return { ...machine, cidrs: [...cidrs, outer] }
    const isOnSameNetwork = (other: MachineAddresses): boolean =>
      other.cidrs.some(
        cidr => !isLocal(cidrAddress(cidr)) && !cidrs.includes(cidr) && inNetworks(cidrs)(cidrAddress(cidr)),
      )
    return direct.every(isOnSameNetwork) ? machine : { ...machine, cidrs: [outer] }
  })
}

/**
 * Takes the addresses by which the user has named all machines. Otherwise it prefers an address whose subnet holds the
 * most other machines, and among those the subnet of the most logins. An address that another machine has too comes
 * last, because it belongs to a local bridge, such as Docker's.
 * @param networks - the values of `--network`
 * @returns one address for each machine
 * @throws StackError `ERR_ADDR_NOT_AVAILABLE` if a machine has none
 */
export function chooseAddresses(given: readonly MachineAddresses[], networks: readonly string[]): string[] {
  const machines = withNatAddresses(given, networks)
  const usable = machines.map(machine => usableCidrs(machine, networks))
  const named = machines.flatMap(({ name, loginAddress }, at) =>
    isIP(name.replace(/.*@/, '')) === 0 ? [] : (loginCidr({ name, loginAddress, cidrs: usable[at]! }) ?? []),
  )
  if (named.length === machines.length) return named.map(cidrAddress)
  // A host that is named twice has all its addresses twice.
  const hosts = [...new Map(usable.map(cidrs => [cidrs.join(), cidrs.map(cidrAddress)])).values()]
  const hostsIn = (network: string): number => {
    const isInside = inNetworks([network])
    return hosts.filter(addresses => addresses.some(isInside)).length
  }
  const logins = machines.flatMap(({ loginAddress }) => loginAddress ?? [])
  const loginShare = (cidr: string): number => logins.filter(inNetworks([cidr])).length / (logins.length + 1)
  const rank = (cidr: string): number =>
    hostsIn(cidrAddress(cidr)) > 1 ? 0 : hostsIn(cidr) + loginShare(cidr)
  return usable.map(cidrs => {
    const ranks = cidrs.map(rank)
    return cidrAddress(cidrs[ranks.indexOf(Math.max(...ranks))]!)
  })
}

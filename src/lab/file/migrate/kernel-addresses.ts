/** The addresses that the kernels beside a lab's stacks had up to 0.7.0, and that no node has. */
import { isIP } from 'node:net'
import { asHostRoute, canonicalHost, familyOf, hostAt, prefixLength } from '../../topology/addressing.ts'
import type { LabInput } from '../../topology/schema.ts'
import type { Topology } from '../../topology/topology.ts'

export interface FormerKernel {
  readonly node: string
  /** The node's own address of the same family. */
  readonly own: string
}

/** By address, in its usual spelling. */
export type FormerKernels = ReadonlyMap<string, FormerKernel>

const ADDRESS =
  /(?<![\w.])\d+(?:\.\d+){3}(?!\.?\d)(?:\/\d+)?|(?<![\w:])[\da-f]*(?::[\da-f]*){2,7}(?:\/\d+)?/gi

const bitsOf = (address: string): number => (familyOf(address) === 4 ? 32 : 128)

/** The first address of the subnet, or the second if the stack has the first. */
function defaultBeside(address: string): string[] {
  if (prefixLength(address) > bitsOf(address) - 2) return []
  return [hostAt(address, canonicalHost(hostAt(address, 1)) === canonicalHost(address) ? 2 : 1)]
}

export function kernelAddressesOf(input: LabInput, { mode, nodes }: Topology): FormerKernels {
  const found = new Map<string, FormerKernel>()
  if (mode !== 'netns') return found
  for (const { name, addresses } of nodes.filter(({ kind }) => kind === 'stack'))
    for (const address of input.nodes[name]?.kernel ?? addresses.flatMap(defaultBeside)) {
      const own = addresses.find(one => familyOf(one) === familyOf(address))
      if (own !== undefined) found.set(canonicalHost(address), { node: name, own: canonicalHost(own) })
    }
  for (const address of nodes.flatMap(node => node.addresses)) found.delete(canonicalHost(address))
  return found
}

/** Those that a text names. A prefix such as `10.77.1.1/24` names its subnet. */
export function kernelAddressesIn(text: string, known: FormerKernels): [string, FormerKernel][] {
  return [...text.matchAll(ADDRESS)].flatMap(([written]) => {
    const [address = '', length] = written.split('/')
    if (isIP(address) === 0 || Number(length) < bitsOf(address)) return []
    const kernel = known.get(canonicalHost(asHostRoute(address)))
    return kernel === undefined ? [] : [[address, kernel]]
  })
}

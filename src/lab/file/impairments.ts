/**
 * Decides which stack applies which impairment. A lab's links are veth pairs, which never delay or drop. Instead, the
 * `impair` module on each stack's TUN link impairs the addresses routed over an impaired link. A stack's packets are
 * impaired as they leave it, a kernel's packets as they arrive at a stack.
 */
import { asHostRoute } from './addressing.ts'
import { pathsFrom, prefixesOf } from './routes.ts'
import type { ImpairInput } from './schema.ts'
import type { LabLink, LabNode, Topology } from './topology.ts'

/** Prefix of the journal key for a link's impairment as changed at run time. The link's name follows it. */
export const IMPAIR_FAULT = 'impair '

/** One instance of `impair`, with the link's options from the file and the addresses that it applies to. */
export interface ImpairModule {
  readonly link: string
  readonly direction: 'out' | 'in'
  readonly options: Readonly<Record<string, unknown>>
}

/** The kernel's addresses in a node's namespace. Packets from them have not passed through any stack. */
function kernelAddresses(topology: Topology, node: LabNode): string[] {
  const ends = topology.links.flatMap(link => link.ends.filter(end => end.node === node.name))
  const own = node.kind === 'linux' ? node.addresses : node.kernel
  return [...own, ...ends.flatMap(end => end.addresses)].map(asHostRoute)
}

/** The prefixes that a stack reaches over a link: destinations to send to, and kernels to receive from. */
export function behindLink(
  topology: Topology,
  node: LabNode,
  link: LabLink,
): { readonly out: string[]; readonly in: string[] } {
  const beyond = [...pathsFrom(topology, node.name)]
    .filter(([, hops]) => hops.some(hop => hop.link === link))
    .map(([name]) => topology.nodes.find(one => one.name === name)!)
  return {
    out: beyond.flatMap(one => [...prefixesOf(one), ...kernelAddresses(topology, one)]),
    in: beyond.flatMap(one => kernelAddresses(topology, one)),
  }
}

/** The `impair` instances that a stack's TUN link needs for one lab link; none if no node is reached over that link. */
function modulesForLink(
  topology: Topology,
  node: LabNode,
  link: LabLink,
  impair: ImpairInput,
): ImpairModule[] {
  const behind = behindLink(topology, node, link)
  return (['out', 'in'] as const)
    .filter(direction => behind[direction].length > 0)
    .map(direction => ({
      link: link.name,
      direction,
      options: { ...impair, direction, match: behind[direction] },
    }))
}

/** All modules that a stack needs when the lab starts. */
export function impairModules(topology: Topology, node: LabNode): ImpairModule[] {
  return topology.links.flatMap(link =>
    link.impair === null ? [] : modulesForLink(topology, node, link, link.impair),
  )
}

/** Expands the links of a lab file, filling in shorthand and omitted interfaces, subnets and addresses. */

import { didYouMean, suggestion } from '../../../stack/base/text/did-you-mean.ts'
import {
  DEFAULT_POOLS,
  hostAt,
  OVERFLOW_POOLS,
  POOL_SUBNETS,
  type Pool,
  type PoolName,
  readableV6Subnet,
  subnetAt,
} from '../../topology/addressing.ts'
import { attempt, type LabKeyPath, type ReportDiagnostic } from '../../topology/diagnostics.ts'
import { type InputValues, linkValues } from '../../topology/link-keys.ts'
import { hostsOfSegment, type NumberAllocator } from '../../topology/numbers.ts'
import type { LabInput, LinkInput } from '../../topology/schema.ts'
import type { LabLink, LabNode, LinkEnd } from '../../topology/topology.ts'
import { withDirections } from './directions.ts'

/** Maximum nodes listed in a message. With more, it suggests only the closest match. */
const NAMED_MAX = 12
const INTERFACE = /^[a-z][a-z0-9]{0,14}$/
/**
 * Names that no interface may have. The kernel uses `all` and `default` for settings of all and of future interfaces.
 */
const RESERVED_INTERFACES = ['lo', 'all', 'default']

export function poolOf(input: LabInput, name: PoolName): Pool {
  const own = input.addressing?.[name]
  return { ipv4: own?.ipv4 ?? DEFAULT_POOLS[name].ipv4, ipv6: own?.ipv6 ?? DEFAULT_POOLS[name].ipv6 }
}

/** The /24 with this number, for a node or a segment. */
export function subnet24(input: LabInput, name: keyof typeof OVERFLOW_POOLS, number: number): string {
  const overflows = number >= POOL_SUBNETS && input.addressing?.[name]?.ipv4 === undefined
  if (overflows) return subnetAt(OVERFLOW_POOLS[name], 24, number - POOL_SUBNETS)
  return subnetAt(poolOf(input, name).ipv4, 24, number)
}

/** All pools that the lab takes addresses from. */
export function poolsOf(input: LabInput): string[] {
  const pools = (['nodes', 'links', 'segments'] as const).flatMap(name => Object.values(poolOf(input, name)))
  const overflows = (['nodes', 'segments'] as const).filter(
    name => input.addressing?.[name]?.ipv4 === undefined,
  )
  return [...pools, ...overflows.map(name => OVERFLOW_POOLS[name])]
}

interface RawLink extends InputValues {
  readonly name: string | null
  readonly segment?: string
  readonly lower?: readonly string[] | undefined
  readonly endpoints: readonly string[]
}

/** Parses `n1 -- n2` or `n1--n2`. If a name contains dashes, splits where both sides are known nodes. */
function shortLink(text: string, isNode: (name: string) => boolean): [string, string] | null {
  const splits: [string, string][] = []
  for (let at = text.indexOf('--'); at >= 0; at = text.indexOf('--', at + 1))
    splits.push([text.slice(0, at).trim(), text.slice(at + 2).trim()])
  const possible = splits.filter(ends => ends.every(end => end !== '' && !/\s/.test(end)))
  return possible.find(ends => ends.every(end => isNode(end.split(':')[0]!))) ?? possible[0] ?? null
}

function rawLink(link: LinkInput, isNode: (name: string) => boolean): RawLink | null {
  if (typeof link === 'string') {
    const endpoints = shortLink(link, isNode)
    return endpoints === null ? null : { name: null, endpoints }
  }
  if ('segment' in link) return { ...link, name: link.segment, endpoints: link.members }
  return { ...link, name: link.name ?? null }
}

/** @returns the links, each with its location in the file */
export function expandLinks(
  input: LabInput,
  nodes: readonly LabNode[],
  numbers: NumberAllocator,
  report: ReportDiagnostic,
): Map<LabLink, number> {
  const known = new Map(nodes.map(node => [node.name, new Set<string>()]))
  const names = new Set<string>()
  const links = new Map<LabLink, number>()
  for (const [i, one] of input.links.entries()) {
    const path: LabKeyPath = ['links', i]
    const raw = rawLink(one, name => known.has(name))
    if (raw === null) {
      report(path, 'a link is written "n1 -- n2", or as {endpoints: [n1, n2]}')
      continue
    }
    const wanted = raw.name ?? raw.endpoints.map(nodeOfEnd).join('--')
    const name = freeName(wanted, names)
    if (wanted !== name && input.links.some(other => hasName(other, wanted)))
      report(path, `another link is called ${wanted}: give each its own name`)
    const free = (node: string, isFree: (n: number) => boolean): number =>
      numbers.assign(`interfaces of ${node}`, [name], 0, isFree)
    const ends = raw.endpoints.map(text => readEndpoint(text, known, free, path, report))
    if (ends.some(end => end === null)) continue
    const found = ends.map(end => end!)
    if (new Set(found.map(end => end.node)).size < found.length) {
      report(path, 'a link joins different nodes')
      continue
    }
    const isPair = raw.segment === undefined
    if (!isPair && RESERVED_INTERFACES.includes(name)) {
      report([...path, 'segment'], `a segment is a bridge, and none can be called ${raw.name}`)
      continue
    }
    const subnets = attempt(
      () => linkSubnets(input, isPair, numbers.assign(isPair ? 'pairs' : 'segments', [name], 0)),
      [],
      path,
      report,
    )
    if (subnets.length === 0) continue
    const link: LabLink = {
      name,
      kind: isPair ? 'pair' : 'segment',
      ends: attempt(
        () =>
          found.map((end, i) => withAddresses(end, subnets, isPair ? i + 1 : hostNumber(numbers, name, end))),
        [],
        path,
        report,
      ),
      subnets,
      // The lower links have the defaults, which must not impair a packet twice.
      ...linkValues(raw, raw.lower?.length ? {} : input.defaults?.link),
    }
    links.set(withDirections(link, one, path, report), i)
  }
  return links
}

const hasName = (link: LinkInput, name: string): boolean =>
  typeof link !== 'string' && 'name' in link && link.name === name

const nodeOfEnd = (text: string): string => text.split(':')[0]!

/** The host number of a segment's member, from 1. */
const hostNumber = (numbers: NumberAllocator, segment: string, { node }: { readonly node: string }): number =>
  numbers.assign(hostsOfSegment(segment), [node], 1)

/** Makes a link name unique: a second link between the same nodes becomes `n1--n2-2`. */
function freeName(wanted: string, taken: Set<string>): string {
  let name = wanted
  for (let n = 2; taken.has(name); n++) name = `${wanted}-${n}`
  taken.add(name)
  return name
}

export function linkSubnets(input: LabInput, isPair: boolean, number: number): string[] {
  const pool = poolOf(input, isPair ? 'links' : 'segments')
  const v4 = isPair ? subnetAt(pool.ipv4, 30, number) : subnet24(input, 'segments', number + 1)
  return [v4, readableV6Subnet(pool.ipv6, number + 1)]
}

function withAddresses(
  end: { readonly node: string; readonly interface: string },
  subnets: readonly string[],
  number: number,
): LinkEnd {
  return { ...end, addresses: subnets.map(subnet => hostAt(subnet, number)) }
}

function readEndpoint(
  text: string,
  known: ReadonlyMap<string, Set<string>>,
  numberOf: (node: string, isFree: (n: number) => boolean) => number,
  path: LabKeyPath,
  report: ReportDiagnostic,
): { node: string; interface: string } | null {
  const [node = '', requested] = text.split(/:(.*)/s)
  const interfaces = known.get(node)
  if (interfaces === undefined) {
    const names = [...known.keys()]
    const help =
      names.length <= NAMED_MAX
        ? ` (nodes: ${names.join(', ')})${suggestion(node, names)}`
        : `; ${didYouMean(node, names)}`
    report(path, `${JSON.stringify(node)} is not a node of this lab${help}`)
    return null
  }
  let name = requested
  if (name === undefined) {
    name = `eth${numberOf(node, n => !interfaces.has(`eth${n}`))}`
  } else if (!INTERFACE.test(name)) {
    const rule = 'an interface has 1 to 15 lower-case letters and digits, first a letter, as eth1'
    report(path, `${node} cannot have an interface called ${JSON.stringify(name)}: ${rule}`)
    return null
  } else if (interfaces.has(name) || RESERVED_INTERFACES.includes(name) || /^(?:tun|self$)/.test(name)) {
    report(path, `the interface ${name} of ${node} is taken`)
    return null
  }
  interfaces.add(name)
  return { node, interface: name }
}

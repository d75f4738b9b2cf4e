/**
 * Reads lab files of releases up to 0.7.0. There, a stack had the one link `tun0`, and a kernel beside it with the name
 * `NODE.kernel` and an address of its own. What has a clear meaning is rewritten with a notice, and the rest is refused.
 */
import { isDeepStrictEqual } from 'node:util'
import { type FilterConfig, readRules } from '../../../node/config/filter.ts'
import { FORMER_LINK } from '../../../stack/base/address/former-names.ts'
import { SELF_LINK } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import {
  namesFormerLink,
  renameInRules,
  withoutComments,
} from '../../../stack/inet/filter/rules/former-link.ts'
import { readCommands } from '../../../stack/inet/filter/rules/read-commands.ts'
import type { LabDiagnostic, LabKeyPath } from '../../topology/diagnostics.ts'
import type { LabInput } from '../../topology/schema.ts'
import { linksOf, nodeIndex, type Topology } from '../../topology/topology.ts'
import { wireLinkName, wiresAt, wiresOf } from '../inproc-wiring.ts'
import { UPLINK_OF_STACK, uplinkStack } from '../stack-uplink.ts'
import { type FormerKernels, kernelAddressesIn, kernelAddressesOf } from './kernel-addresses.ts'

export interface Migrated<Input> {
  /** The same object if nothing had to be rewritten. */
  readonly input: Input
  readonly diagnostics: readonly LabDiagnostic[]
  /** What was rewritten or left out, with the edit that makes the notice go away. */
  readonly notices: readonly LabDiagnostic[]
}

/** Keys whose values name no link and no host. */
const OPAQUE =
  /^(?:addresses|addressing|variables|kernel|initrd|traceData|module|workdir)$|(?:directory|file|path)$/i
/** Not the end of a path, or a part of a longer name. */
const KERNEL_NAME = /(?<![\w.-])(?<!(?<!\/)\/)([a-z0-9-]+)\.kernel(\.kernel)?(?![\w-]|\.\w)/g
const ZONE = new RegExp(`(?<=[\\da-f:]%)${FORMER_LINK}\\b`, 'gi')

const isMap = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' &&
  value !== null &&
  [Object.prototype, null].includes(Object.getPrototypeOf(value))

/** The names of a stack's links in this mode; `self` if it has none. */
function linkNamesOf(topology: Topology, node: string): string[] {
  const names =
    topology.mode === 'netns'
      ? linksOf(topology, node).map(({ ends }) => ends.find(end => end.node === node)!.interface)
      : wiresAt(wiresOf(topology), node).map(wire => wireLinkName(wire, node))
  if (topology.mode === 'netns' && uplinkStack(topology)?.name === node) names.push(UPLINK_OF_STACK.link)
  return names.length === 0 ? [SELF_LINK] : names
}

/** @returns null if `read` refuses */
function unlessRefused<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof StackError) return null
    throw error
  }
}

class Migration {
  readonly diagnostics: LabDiagnostic[] = []
  readonly notes: LabDiagnostic[] = []
  isChanged = false
  private readonly topology: Topology
  private readonly directory: string
  private readonly kernels: FormerKernels

  constructor(input: LabInput, topology: Topology, directory: string) {
    this.topology = topology
    this.directory = directory
    this.kernels = kernelAddressesOf(input, topology)
  }

  /** Copies a value of the file with the names of today. */
  value(value: unknown, path: LabKeyPath): unknown {
    if (typeof value === 'string') return this.text(value, path)
    if (Array.isArray(value))
      return value.flatMap((item, i) => this.spread(item, [...path, i]) ?? [this.value(item, [...path, i])])
    if (!isMap(value)) return value
    if (path.at(-1) === 'filter' && path.length > 2) return this.filter(value, path)
    const isOfNodes = path.length === 1 && path[0] === 'nodes'
    return Object.fromEntries(
      Object.entries(value).map(([key, inner]) => {
        const at = [...path, key]
        if (isOfNodes) return [key, this.value(inner, at)]
        // The nodes have got their defaults already.
        if (OPAQUE.test(key) || (path.length === 1 && at.join() === 'defaults,node')) return [key, inner]
        return [key === FORMER_LINK ? this.onlyLink(at) : key, this.value(inner, at)]
      }),
    )
  }

  private isStack(name: string): boolean {
    return this.topology.nodes[nodeIndex(this.topology, name)]?.kind === 'stack'
  }

  /** @returns the links that `tun0` means at this place; null if it means itself */
  private linksAt([top, node, key]: LabKeyPath): string[] | null {
    const { topology } = this
    if (top !== 'nodes' || typeof node !== 'string' || !this.isStack(node)) return null
    if (key === 'depends_on' || key === 'labels' || nodeIndex(topology, FORMER_LINK) >= 0) return null
    return linkNamesOf(topology, node)
  }

  private rewrite(path: LabKeyPath, former: string, today: string): void {
    this.isChanged = true
    this.notes.push({ path, message: `${former} is read as ${today}: write that in its place` })
  }

  private spread(item: unknown, path: LabKeyPath): string[] | null {
    const links = item === FORMER_LINK ? this.linksAt(path) : null
    if (links !== null) this.rewrite(path, FORMER_LINK, links.join(', '))
    return links
  }

  private onlyLink(path: LabKeyPath): string {
    const links = this.linksAt(path)
    if (links?.length === 1) {
      this.rewrite(path, FORMER_LINK, links[0]!)
      return links[0]!
    }
    if (links !== null) this.refuseLink(path, `write one of ${links.join(', ')} in its place`)
    else if (path[0] === 'autopush') this.refuseForAll(path)
    return FORMER_LINK
  }

  private refuseLink(path: LabKeyPath, edit: string): void {
    this.diagnostics.push({ path, message: `a lab's node has no ${FORMER_LINK}: ${edit}` })
  }

  private refuseForAll(path: LabKeyPath): void {
    this.refuseLink(path, 'write eth0 for the first link of each node, or move this to the nodes')
  }

  private text(text: string, path: LabKeyPath): string {
    if (text === FORMER_LINK) return this.onlyLink(path)
    const [server] = path[2] === 'dns' ? kernelAddressesIn(text, this.kernels) : []
    if (server !== undefined) {
      this.rewrite(path, server[0], server[1].own)
      return text.replace(server[0], server[1].own)
    }
    this.refuseKernelAddresses(text, path)
    return text
      .replace(ZONE, () => this.onlyLink(path))
      .replace(KERNEL_NAME, (name, node: string, ofLab?: string) => {
        // In a lab named "kernel", NODE.kernel is NODE.LAB.
        if (!this.isStack(node) || (this.topology.name === 'kernel') !== (ofLab !== undefined)) return name
        this.rewrite(path, name, node)
        return node
      })
  }

  /** The node's own address also stands for its stack, so a rule or a list of callers would come to cover more. */
  private refuseKernelAddresses(text: string, path: LabKeyPath): void {
    for (const [address, { node, own }] of new Map(kernelAddressesIn(text, this.kernels)))
      this.diagnostics.push({
        path,
        message: `no node has ${address}: the programs of ${node} share the address of its stack. Write ${own} in its place`,
      })
  }

  private filter(filter: Record<string, unknown>, path: LabKeyPath): unknown {
    if (![filter['rules'], filter['file']].every(one => one === undefined || typeof one === 'string'))
      return filter
    // A mistake in the rules is reported later, with its line.
    const [rules] = unlessRefused(() => readRules(filter as FilterConfig, this.directory)) ?? ['']
    this.refuseKernelAddresses(withoutComments(rules), path)
    if (!namesFormerLink(rules) || unlessRefused(() => readCommands(rules, '')) === null) return filter
    const links = this.linksAt(path)
    if (links === null && path[0] === 'autopush') this.refuseForAll(path)
    const renamed = links === null ? rules : renameInRules(rules, links)
    if (links === null || renamed === rules) return filter
    if (links[0] === SELF_LINK && path.length === 3 && this.topology.mode === 'netns') {
      this.refuseLink(
        path,
        'its programs call it on the loopback. Write "lo" in its place, before any other rule for "lo"',
      )
      return filter
    }
    const names = links.map(link => `"${link}"`).join(', ')
    if (renamed === null || unlessRefused(() => readCommands(renamed, '')) === null) {
      this.refuseLink(path, `write the rule or element that names it once for each of ${names}`)
      return filter
    }
    this.rewrite(path, `"${FORMER_LINK}"`, links.length === 1 ? names : `{ ${names} }`)
    const { file: _file, ...rest } = filter
    return { ...rest, rules: renamed }
  }
}

function kernelKeys({ nodes }: LabInput): LabDiagnostic[] {
  const message = "is left out, since a node's programs have the node's own addresses: remove it"
  return Object.entries(nodes).flatMap(([name, node]) =>
    node?.kind === 'stack' && node.kernel !== undefined ? { path: ['nodes', name, 'kernel'], message } : [],
  )
}

/** A node's `mtu` limited the packets of its stack. Only a link can do that, and it limits its other end too. */
function smallMtus(input: LabInput, topology: Topology): LabDiagnostic[] {
  return topology.nodes.flatMap(({ name, kind, mtu }) => {
    if (topology.mode !== 'netns' || kind !== 'stack' || input.nodes[name]?.mtu === undefined) return []
    const wider = linksOf(topology, name).filter(link => link.mtu > mtu)
    if (wider.length === 0) return []
    const links = `${wider.length === 1 ? 'link' : 'links'} ${wider.map(link => link.name).join(', ')}`
    const message = `does not limit the packets of the stack: remove it, and write "mtu: ${mtu}" on the ${links}`
    return { path: ['nodes', name, 'mtu'], message }
  })
}

/** `tap` is another name for the key of `autopush` that means the links. */
function conflictingDrivers(input: LabInput, { mode, ethernet }: Topology): LabDiagnostic[] {
  const other = ethernet === true ? 'ethernet' : 'tun'
  const check = (path: LabKeyPath, { tap, [other]: same }: LabInput['autopush'] = {}): LabDiagnostic[] =>
    mode === 'netns' && tap && same && !isDeepStrictEqual(tap, same)
      ? [
          {
            path: [...path, 'autopush', 'tap'],
            message: `"tap" and "${other}" both mean the links: remove one`,
          },
        ]
      : []
  const ofNodes = Object.entries(input.nodes).flatMap(([name, node]) =>
    check(['nodes', name], node?.autopush),
  )
  return [...check([], input.autopush), ...ofNodes]
}

/** @param topology - the file's nodes and links, which a migration does not change */
export function migrateLab<Input extends LabInput>(
  input: Input,
  topology: Topology,
  directory: string,
): Migrated<Input> {
  const [notices, diagnostics] = [kernelKeys(input), conflictingDrivers(input, topology)]
  // The stacks of an Ethernet lab have never had these names.
  if (topology.ethernet === true) return { input, diagnostics, notices }
  const migration = new Migration(input, topology, directory)
  const migrated = migration.value(input, []) as Input
  return {
    input: migration.isChanged ? migrated : input,
    diagnostics: [...diagnostics, ...migration.diagnostics, ...smallMtus(input, topology)],
    notices: [...notices, ...migration.notes],
  }
}

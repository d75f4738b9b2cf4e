/** The centre's nodes as upgrades see them: which packages they use, and when they last reported. */

import type { MemberAddress } from '../../../../distributed/store/client/identity.ts'
import { STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { buildNodeFile, longForm, packagesIn } from '../config/node-file.ts'
import { cached } from '../config/resolver.ts'
import { isTree, valueAt } from '../config/tree.ts'
import type { NodeFile } from '../protocol/messages.ts'
import type { CentreContext, ConfigPart, KnownNode } from '../server/parts.ts'
import { MACHINE_ROLE } from './batches.ts'
import type { PackageUser } from './upgrade.ts'

/** Name of the package that every node uses. */
export const PUTNEXT = 'putnext'
/** Longest wait for the answers to a roll call, and the interval at which they are counted, in ms. */
const ROLL_CALL_MS = 3_000
const COUNT_EVERY_MS = 50

interface FileFacts {
  readonly packages: readonly string[]
  readonly services: readonly string[]
  /** Null unless the node has a replicated store. */
  readonly memberPort: number | null
}

export type UpgradeConfig = Pick<ConfigPart, 'valuesOf' | 'labelsOf'>

/** Each service of a user counts by its own name, and so does each state machine that the node runs. */
function servicesIn(file: NodeFile): string[] {
  const { services } = longForm(file)
  return Object.entries(isTree(services) ? services : {}).flatMap(([name, options]) => {
    if (options === false || options === null) return []
    if (name === 'stateMachines' && isTree(options))
      return Object.keys(options)
        .filter(one => valueAt(options, [one, 'module']) !== undefined)
        .map(one => MACHINE_ROLE + one)
    return name === 'own' && isTree(options) ? Object.keys(options).map(one => `own.${one}`) : [name]
  })
}

function memberPortIn(file: NodeFile): number | null {
  const { services } = longForm(file)
  const store = isTree(services) ? services['store'] : null
  return isTree(store) && store['replicated'] === true ? Number(store['port'] ?? STORE_PORT) : null
}

/** Returns the part of a node's own file on which its {@link FileFacts} depend, as text. */
function shapeOf({ modules, autopush, services, links }: NodeFile): string {
  const linkShape = (link: unknown): unknown =>
    isTree(link) ? { name: link['name'], driver: link['driver'], modules: link['modules'] } : link
  return JSON.stringify({
    modules,
    autopush,
    services,
    links: Array.isArray(links) ? links.map(linkShape) : links,
  })
}

export class UpgradeFleet {
  private readonly context: CentreContext
  private readonly config: UpgradeConfig
  /** By the centre's values and the shape of the own file, so that a change does not merge the file of each node. */
  private readonly facts = new WeakMap<object, Map<string, FileFacts>>()
  private readonly shapes = new WeakMap<NodeFile, string>()
  private readonly reportedAtMs = new Map<string, number>()

  constructor(context: CentreContext, config: UpgradeConfig) {
    this.context = context
    this.config = config
    context.onNode(({ name, isPresent }) => {
      const { reportedAtMs } = this
      if (isPresent) reportedAtMs.set(name, this.nowMs)
      // Drop the nodes that the centre has forgotten.
      if (reportedAtMs.size > 2 * context.nodes.size)
        for (const known of reportedAtMs.keys()) if (!context.nodes.has(known)) reportedAtMs.delete(known)
    })
  }

  /** Time on the steady clock: a step of the time of day must not end a watch early. */
  get nowMs(): number {
    return this.context.host.runtime.clock.now() / 1_000
  }

  /** The names of the packages that a node gets if the centre has them. */
  packagesOf(node: KnownNode): readonly string[] {
    return this.factsOf(node).packages
  }

  nodesWith(name: string): KnownNode[] {
    return [...this.context.nodes.values()].filter(node => this.packagesOf(node).includes(name))
  }

  usersOf(name: string): Map<string, PackageUser> {
    return new Map(this.nodesWith(name).map(node => [node.name, this.userOf(node, name)]))
  }

  /** The addresses of the replicated stores on these nodes, by the node's name. */
  membersAmong(names: Iterable<string>): Map<string, MemberAddress> {
    const members = new Map<string, MemberAddress>()
    for (const name of names) {
      const node = this.context.nodes.get(name)!
      const [{ address }, port] = [node.report, this.factsOf(node).memberPort]
      if (address !== null && port !== null) members.set(name, { address, port })
    }
    return members
  }

  /** Asks the present nodes for a report. @returns the names of those that answered */
  async rollCall(): Promise<Set<string>> {
    const { context } = this
    const polled = [...context.nodes.values()].filter(({ isPresent }) => isPresent).map(({ name }) => name)
    const sinceMs = this.nowMs
    const hasAnswered = (name: string): boolean => (this.reportedAtMs.get(name) ?? -Infinity) > sinceMs
    const end = context.watchClosely(polled)
    while (!polled.every(hasAnswered) && this.nowMs - sinceMs < ROLL_CALL_MS)
      await delay(context.host.runtime, COUNT_EVERY_MS)
    end()
    return new Set([...context.nodes.keys()].filter(hasAnswered))
  }

  private userOf(node: KnownNode, packageName: string): PackageUser {
    const { name, isPresent, report } = node
    const { life, serving, refused, health, packages } = report
    const labels = Object.entries(this.config.labelsOf(node)).map(label => label.join('='))
    return {
      name,
      isPresent,
      life,
      serving,
      refused,
      health,
      isCurrent: report.seen === this.context.assignmentOf(node).id,
      roles: [...this.factsOf(node).services, ...labels],
      reportedAtMs: this.reportedAtMs.get(name) ?? -Infinity,
      digest: Object.hasOwn(packages, packageName) ? packages[packageName]! : null,
    }
  }

  private factsOf(node: KnownNode): FileFacts {
    const { own } = node
    const values = this.config.valuesOf(node)
    if (!this.facts.has(values)) this.facts.set(values, new Map())
    if (!this.shapes.has(own)) this.shapes.set(own, shapeOf(own))
    return cached(this.facts.get(values)!, this.shapes.get(own)!, () => {
      const file = buildNodeFile(this.context.features, own, values)
      const packages = [...new Set([...packagesIn(file), PUTNEXT])].sort()
      return { packages, services: servicesIn(file), memberPort: memberPortIn(file) }
    })
  }
}

/** The centre's nodes as upgrades see them: which packages they use, and when they last reported. */
import { delay } from '../../../base/delay.ts'
import { longForm, nodeFileOf, packagesIn } from '../config/node-file.ts'
import { isTree } from '../config/tree.ts'
import type { NodeFile } from '../protocol/messages.ts'
import type { CentreContext, ConfigPart, KnownNode } from '../server/parts.ts'
import type { PackageUser } from './upgrade.ts'

/** Name of the package that every node uses. */
export const PUTNEXT = 'putnext'
/** Longest wait for the answers to a roll call, and the interval at which they are counted, in ms. */
const ROLL_CALL_MS = 3_000
const COUNT_EVERY_MS = 50

interface FileFacts {
  readonly own: NodeFile
  readonly values: NodeFile
  readonly local: readonly string[]
  readonly packages: readonly string[]
  readonly services: readonly string[]
}

export type UpgradeConfig = Pick<ConfigPart, 'valuesOf' | 'labelsOf'>

/** Each service of a user counts by its own name. */
function servicesIn(file: NodeFile): string[] {
  const { services } = longForm(file)
  return Object.entries(isTree(services) ? services : {}).flatMap(([name, options]) => {
    if (options === false || options === null) return []
    return name === 'own' && isTree(options) ? Object.keys(options).map(one => `own.${one}`) : [name]
  })
}

export class UpgradeFleet {
  private readonly context: CentreContext
  private readonly config: UpgradeConfig
  private readonly facts = new Map<string, FileFacts>()
  private readonly reportedAtMs = new Map<string, number>()

  constructor(context: CentreContext, config: UpgradeConfig) {
    this.context = context
    this.config = config
    context.onNode(({ name, isPresent }) => void (isPresent && this.reportedAtMs.set(name, this.nowMs)))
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

  /** Asks the present nodes for a report. @returns the names of those that answered */
  async rollCall(): Promise<Set<string>> {
    const { context } = this
    const asked = [...context.nodes.values()].filter(({ isPresent }) => isPresent).map(({ name }) => name)
    const sinceMs = this.nowMs
    const hasAnswered = (name: string): boolean => (this.reportedAtMs.get(name) ?? -Infinity) > sinceMs
    const end = context.watchClosely(asked)
    while (!asked.every(hasAnswered) && this.nowMs - sinceMs < ROLL_CALL_MS)
      await delay(context.host.runtime, COUNT_EVERY_MS)
    end()
    return new Set([...context.nodes.keys()].filter(hasAnswered))
  }

  private userOf(node: KnownNode, packageName: string): PackageUser {
    const { name, isPresent, report } = node
    const { life, serving, refused, health, packages } = report
    const labels = Object.entries(this.config.labelsOf(node)).map(label => label.join('='))
    return {
      ...{ name, isPresent, life, serving, refused, health },
      isCurrent: report.seen === this.context.assignmentOf(node).id,
      roles: [...this.factsOf(node).services, ...labels],
      reportedAtMs: this.reportedAtMs.get(name) ?? -Infinity,
      digest: Object.hasOwn(packages, packageName) ? packages[packageName]! : null,
    }
  }

  private factsOf(node: KnownNode): FileFacts {
    const { name, own } = node
    const { values, local } = this.config.valuesOf(node)
    const last = this.facts.get(name)
    if (last?.own === own && last.values === values && last.local === local) return last
    const file = nodeFileOf(own, { values, local })
    const packages = [...new Set([...packagesIn(file), PUTNEXT])].sort()
    const facts = { own, values, local, packages, services: servicesIn(file) }
    this.facts.set(name, facts)
    // Drop the nodes that the centre has forgotten.
    if (this.facts.size > 2 * this.context.nodes.size)
      for (const known of this.facts.keys())
        if (!this.context.nodes.has(known))
          for (const map of [this.facts, this.reportedAtMs]) map.delete(known)
    return facts
  }
}

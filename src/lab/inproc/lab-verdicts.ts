/** The verdict of nodes in this process, which outlasts the nodes. */
import type { Node } from '../../node/node.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { locateVerdict } from '../../stack/base/verdict-span.ts'
import { CLEAN_VERDICT, uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import { Deviations } from '../../stack/streams/health/deviations.ts'

const verdictOf = (node: Node): Verdict => locateVerdict({ node: node.name }, node.verdict())

export class LabVerdicts {
  /** The deviations of the lab as a whole. */
  readonly own: Deviations
  private readonly running = new Map<string, Node>()
  private past = CLEAN_VERDICT

  constructor(wallMs: () => number) {
    this.own = new Deviations(wallMs)
  }

  /** A new node ends the previous one of its name. */
  created(node: Node): void {
    const previous = this.running.get(node.name)
    if (previous !== undefined && previous !== node) this.ended(previous)
    this.running.set(node.name, node)
  }

  /** Keeps the node's verdict, and releases the node. */
  ended(node: Node): void {
    if (this.running.get(node.name) !== node) return
    this.running.delete(node.name)
    this.past = uniteVerdicts([this.past, verdictOf(node)])
  }

  read(): Verdict {
    return uniteVerdicts([this.own.read(), this.past, ...[...this.running.values()].map(verdictOf)])
  }
}

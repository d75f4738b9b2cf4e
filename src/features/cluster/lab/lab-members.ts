/**
 * Programs on the nodes of a simulated lab that share work as members of a cluster, and report which member does which
 * piece.
 */

import type { Piece } from '../../../distributed/cluster/piece.ts'
import { Player, type Plays } from '../../../lab/player/player.ts'
import type { NodeHost } from '../../../node/node-host.ts'
import { anyAborted } from '../../../stack/base/delay.ts'
import { memberOf } from '../node-member.ts'

const GROUP = 'work'
/** Changes within this time, in ms, are reported together. */
const REPORTED_AFTER_MS = 50
const POLL_MS = 200
const WORK_ITEMS = 6

export class LabMembers extends Player {
  readonly plays: Plays = {
    work: ({ targets, options }) => this.begin(targets, Number(options['pieces'] ?? WORK_ITEMS)),
  }
  /** The pieces of work that each node holds. */
  private readonly work = new Map<string, Set<string>>()
  private readonly reported = new Set<string>()
  private last = ''
  private hasEnded = false

  private begin(names: readonly string[], itemCount: number): void {
    const all = Array.from({ length: itemCount }, (_, at) => `${at + 1}`)
    for (const name of names) void this.run(name, all)
  }

  /** Runs a node's program, which dies and restarts with the node. */
  private async run(name: string, items: readonly string[]): Promise<void> {
    let before: NodeHost | null = null
    for (; !this.hasEnded; await this.world.delay(POLL_MS)) {
      const node = this.lab.names.includes(name) ? this.lab.node(name) : null
      if (node === null || node === before) continue
      before = node
      this.work.set(name, new Set())
      node.events.listen(event => this.onEvent(event.name, event.text))
      const member = memberOf(node)
      if (member === null) this.log(`${name} is not a member of a cluster: its services name none`)
      // A request goes unanswered only if its node has died.
      void member?.work(GROUP, item => this.runItem(name, item)).catch(() => {})
      void member?.add(GROUP, items).catch(() => {})
    }
  }

  /** Prints membership events. All members report the same membership views, so each view is printed once. */
  private onEvent(event: string, text: string): void {
    if (!['member.view', 'member.out'].includes(event) || this.reported.has(text) || this.hasEnded) return
    if (event === 'member.view') this.reported.add(text)
    this.log(text)
  }

  private async runItem(name: string, { name: item, signal }: Piece): Promise<void> {
    const items = this.work.get(name)!
    items.add(item)
    this.reportSoon()
    await anyAborted(signal)
    items.delete(item)
    this.reportSoon()
  }

  private reportSoon(): void {
    this.world.at(this.world.nowMs + REPORTED_AFTER_MS, () => {
      const alive = [...this.work].filter(([name]) => this.lab.names.includes(name))
      const texts = alive.map(([name, items]) => `${name}: ${[...items].sort().join(' ') || 'nothing'}`)
      const text = `work of ${texts.sort().join(', ')}`
      if (text !== this.last && !this.hasEnded) this.log(text)
      this.last = text
    })
  }

  override end(): undefined {
    this.hasEnded = true
  }
}

/** The state of a lab's nodes and links at any event, from its faults, roles and counts. */
import type { LinkState, Moment, NodeState, PlumbingAnswer, Rates } from './answers.ts'
import type { CountsEntry, FaultEntry, MarkEntry, Outline, PlumbingEntry } from './entries.ts'

const RATE_US = 1_000_000

const NODE_STATES: Readonly<Record<string, NodeState['state']>> = {
  ...{ kill: 'dead', stop: 'dead', 'power-off': 'dead', rot: 'dead', restore: 'dead' },
  ...{ start: 'runs', restart: 'runs', continue: 'runs', pause: 'paused' },
}

/** The place of the last item that is not later than `us`; -1 for none. */
function lastUntil(items: readonly { readonly us: number }[], us: number): number {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (items[middle]!.us <= us) low = middle + 1
    else high = middle
  }
  return low - 1
}

export class Moments {
  private readonly outline: Outline
  private readonly changes: { readonly id: number; readonly entry: FaultEntry | MarkEntry }[] = []
  /** By node, then by interface. */
  private readonly counts = new Map<string, Map<string, CountsEntry[]>>()
  private readonly plumbings = new Map<string, PlumbingEntry[]>()

  constructor(outline: Outline) {
    this.outline = outline
    for (const { name } of outline.nodes) {
      this.counts.set(name, new Map())
      this.plumbings.set(name, [])
    }
  }

  addChange(id: number, entry: FaultEntry | MarkEntry): void {
    this.changes.push({ id, entry })
  }

  addSample(entry: CountsEntry | PlumbingEntry): void {
    if (entry.type === 'plumbing') return void this.plumbings.get(entry.node)?.push(entry)
    const links = this.counts.get(entry.node)
    if (links?.get(entry.link)?.push(entry) === undefined) links?.set(entry.link, [entry])
  }

  plumbingAt(node: string, us: number): PlumbingAnswer {
    const all = this.plumbings.get(node) ?? []
    const place = lastUntil(all, us)
    return { now: all[place] ?? null, before: all[place - 1] ?? null }
  }

  at(id: number, us: number): Omit<Moment, 'seconds'> {
    const { outline } = this
    const states = new Map<string, NodeState['state']>()
    const roles = new Map<string, Map<string, string>>(outline.nodes.map(({ name }) => [name, new Map()]))
    const cuts = new Map<string, string | undefined>()
    const impairs = new Map(outline.links.map(({ name, impair }) => [name, impair]))
    let partition: Moment['partition'] = null
    for (const { entry, id: its } of this.changes) {
      if (its > id) break
      if (entry.type === 'mark') {
        const [part, role] = entry.role!
        if (role === null) roles.get(entry.node)?.delete(part)
        else roles.get(entry.node)?.set(part, role)
        continue
      }
      const { action, targets, options } = entry
      const target = targets[0] ?? ''
      const state = NODE_STATES[action]
      if (state !== undefined) states.set(target, state)
      if (state === 'dead' || action === 'restart') roles.get(target)?.clear()
      if (action === 'cut') cuts.set(target, options['from'])
      if (action === 'join') cuts.delete(target)
      if (action === 'impair' || action === 'clear') impairs.set(target, action === 'impair' ? options : null)
      if (action === 'partition') partition = targets.map(group => group.split(','))
      if (action === 'heal') partition = null
    }
    const nodeState = (name: string): NodeState => ({
      ...this.ratesOf(name, [...this.counts.get(name)!.keys()], us),
      state: states.get(name) ?? 'runs',
      roles: Object.fromEntries(roles.get(name)!),
    })
    const linkState = ({ name, ends }: Outline['links'][number]): LinkState => ({
      isCut: cuts.has(name),
      ...(cuts.get(name) !== undefined && { cutFrom: cuts.get(name)! }),
      impair: impairs.get(name) ?? null,
      ends: Object.fromEntries(
        ends.map(({ node, interfaces }) => [node, this.ratesOf(node, interfaces, us)]),
      ),
    })
    return {
      nodes: Object.fromEntries(outline.nodes.map(({ name }) => [name, nodeState(name)])),
      links: Object.fromEntries(outline.links.map(link => [link.name, linkState(link)])),
      partition,
    }
  }

  private ratesOf(node: string, interfaces: readonly string[], us: number): Rates {
    const rates = { packetsPerSecond: 0, bitsPerSecond: 0, lostPerSecond: 0, queuedBytes: 0 }
    for (const name of interfaces) {
      const all = this.counts.get(node)?.get(name) ?? []
      const now = all[lastUntil(all, us)]
      if (now === undefined) continue
      const before = all[lastUntil(all, us - RATE_US)] ?? all[0]!
      // A node that starts again counts from 0.
      const grown = (key: 'packets' | 'bytes' | 'lost'): number => Math.max(0, now[key] - before[key])
      rates.packetsPerSecond += grown('packets')
      rates.bitsPerSecond += grown('bytes') * 8
      rates.lostPerSecond += grown('lost')
      rates.queuedBytes += now.queued
    }
    return rates
  }
}

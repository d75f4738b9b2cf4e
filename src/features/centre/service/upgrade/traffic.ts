/**
 * Finds the nodes and services that get calls just before they are upgraded, and none afterwards. Their totals cannot
 * tell: those calls may be weeks old.
 */
import { isCritical } from './batches.ts'
import type { NodeBaseline, PackageUser } from './upgrade.ts'

/** After this many calls, chance explains a silence this many times as long as they took in 1 of 15,000 cases. */
const BUSY_CALLS = 6
const IDLE_FACTOR = 4

/** Stands for all services of a node together. */
const ALL = ''

const callsOf = ({ health }: PackageUser, service: string): number =>
  service === ALL ? health.calls : (health.services?.find(({ name }) => name === service)?.calls ?? 0)

export class BusyNodes {
  /** By node and busy service: the time without a call that shows that its calls have stopped, in ms. */
  private readonly samples = new Map<string, { first: PackageUser; silenceMs: Map<string, number> }>()

  /** Takes a new report. @returns true if later reports may still show that the node or one of its services is busy */
  observe(node: PackageUser): boolean {
    // The callers of a store, state machine or centre move to another one when it restarts, and stay there.
    if (isCritical(node)) return false
    if (!this.samples.has(node.name)) this.samples.set(node.name, { first: node, silenceMs: new Map() })
    const { first, silenceMs } = this.samples.get(node.name)!
    let isUndecided = false
    for (const { name, calls } of [
      { name: ALL, calls: node.health.calls },
      ...(node.health.services ?? []),
    ]) {
      if (silenceMs.has(name) || calls < BUSY_CALLS) continue
      if (calls - callsOf(first, name) < BUSY_CALLS) isUndecided = true
      else silenceMs.set(name, IDLE_FACTOR * (node.reportedAtMs - first.reportedAtMs))
    }
    return isUndecided
  }

  baselineOf(node: PackageUser): Pick<NodeBaseline, 'silenceMs' | 'busy'> {
    const found = this.samples.get(node.name)?.silenceMs ?? new Map<string, number>()
    const busy = [...found]
      .filter(([name]) => name !== ALL)
      .map(([name, silenceMs]) => ({ name, calls: callsOf(node, name), silenceMs }))
    return { silenceMs: found.get(ALL), ...(busy.length === 0 ? {} : { busy }) }
  }
}

/** @returns the node, or else one of its services, if that was busy and has had no call with the new package */
export function idlePartOf(
  node: PackageUser,
  { life, calls, silenceMs, busy = [] }: NodeBaseline,
): { readonly text: string; readonly silenceMs: number } | null {
  const isIdle = (name: string, before: number): boolean =>
    [0, node.life === life ? before : 0].includes(callsOf(node, name))
  if (silenceMs !== undefined && isIdle(ALL, calls)) return { text: node.name, silenceMs }
  const service = node.health.services && busy.find(one => isIdle(one.name, one.calls))
  return service ? { text: `${service.name} on ${node.name}`, silenceMs: service.silenceMs } : null
}

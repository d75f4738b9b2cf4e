/** Shows on the timeline when a node that runs lacks one of its programs, as `lab status` does. */
import { setTimeout as delay } from 'node:timers/promises'
import { programProblem } from '../../lab/netns/hosts/state.ts'
import type { LabDirectory } from '../../lab/state/lab-directory.ts'
import { UNHEALTHY_ROLE } from '../../node/base/failure-words.ts'
import type { EntrySink, MarkEntry, TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { FATAL_ACTIONS } from '../timeline/conditions.ts'

const POLL_MS = 500
/** Longest reason that is shown, in characters. */
const REASON_MAX = 200

/** @param nodes - those that run on this machine */
export const healthOf = (
  directory: LabDirectory,
  nodes: readonly { readonly name: string }[],
): HealthFollower =>
  new HealthFollower(
    nodes.map(({ name }) => name),
    node => {
      try {
        return programProblem(directory, node)
      } catch (error) {
        // The lab's folder is being removed.
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
        throw error
      }
    },
  )

export class HealthFollower {
  private readonly nodes: readonly string[]
  private readonly problemOf: (node: string) => string | null
  private readonly dead = new Set<string>()
  /** Each node's problem at the last poll, and as the timeline has it. */
  private readonly polled = new Map<string, string | undefined>()
  private readonly reported = new Map<string, string | undefined>()

  constructor(nodes: readonly string[], problemOf: (node: string) => string | null) {
    this.nodes = nodes
    this.problemOf = problemOf
  }

  /** Give it the lab's faults. A node's death ends its roles, and explains why its programs have ended. */
  observe(entries: readonly TimelineEntry[]): readonly TimelineEntry[] {
    for (const entry of entries) {
      if (entry.type !== 'fault') continue
      const {
        action,
        targets: [node = ''],
      } = entry
      if (FATAL_ACTIONS.includes(action)) {
        this.dead.add(node)
        this.polled.delete(node)
        this.reported.delete(node)
      }
      if (action === 'start' || action === 'restart') this.dead.delete(node)
    }
    return entries
  }

  /** A problem counts once two polls have found it, since a fault ends the programs before it is reported. */
  poll(us: number): MarkEntry[] {
    return this.nodes.flatMap(node => {
      if (this.dead.has(node)) return []
      const problem = this.problemOf(node)?.replace(/\s+/g, ' ').slice(0, REASON_MAX)
      const [seen, reported] = [this.polled.get(node), this.reported.get(node)]
      this.polled.set(node, problem)
      if (problem === reported || (problem !== undefined && problem !== seen)) return []
      this.reported.set(node, problem)
      const mark = (text: string, part: string, role: string | null): MarkEntry[] => [
        { type: 'mark', node, us, kind: 'service', text, role: [part, role] },
      ]
      const suffix = problem === undefined ? 'is healthy again' : 'has another problem'
      return [
        ...(reported === undefined ? [] : mark(suffix, reported, null)),
        ...(problem === undefined ? [] : mark(`is unhealthy: ${problem}`, problem, UNHEALTHY_ROLE)),
      ]
    })
  }

  async run(take: EntrySink, signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await delay(POLL_MS, null, { signal }).catch(() => {})) {
      const marks = this.poll(hostNowUs())
      if (marks.length > 0) take(marks)
    }
  }
}

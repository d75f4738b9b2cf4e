/**
 * Gives each processor a port for programs of other processes, and spreads the instances of a program over them.
 *
 * The further threads listen on `PATH.1`, `PATH.2` and so on, where `PATH` is the node's IPC port.
 */
import type { InstancePlacement } from '../../stack/ipc/node/port.ts'
import { threadPortPath } from '../base/state-dir.ts'
import type { Processors } from '../tasks/tasks.ts'
import { OPEN_PORT, SHARE_ENDED } from './program-tasks.ts'

/** Chooses a processor for each instance of a program. */
export class ShareCounts {
  /** Instances on each processor, by the name of their program. A program without instances has no entry. */
  private readonly programs = new Map<string, number[]>()
  private readonly totals: number[]

  constructor(processors: number) {
    this.totals = new Array<number>(processors).fill(0)
  }

  /** @returns the processor with the fewest instances of this program, and among those with the fewest of all */
  add(name: string): number {
    const { totals } = this
    const counts = this.programs.getOrInsertComputed(name, () => totals.map(() => 0))
    const [index] = [...totals.keys()].sort((a, b) => counts[a]! - counts[b]! || totals[a]! - totals[b]!)
    counts[index!]!++
    totals[index!]!++
    return index!
  }

  remove(name: string, index: number): void {
    const counts = this.programs.get(name)
    if (!counts?.[index]) return
    counts[index]--
    this.totals[index]!--
    if (counts.every(count => count === 0)) this.programs.delete(name)
  }
}

/** @param path - of this processor's port */
export function sharePlacement(processors: Processors, path: string): InstancePlacement {
  if (processors.index > 0)
    return { place: () => null, ended: name => void processors.call(0, SHARE_ENDED, name).catch(() => {}) }
  const counts = new ShareCounts(processors.count)
  processors.handle(SHARE_ENDED, (name, from) => counts.remove(name, from))
  return {
    place(name) {
      const index = counts.add(name)
      return index === 0 ? null : threadPortPath(path, index)
    },
    ended: name => counts.remove(name, 0),
  }
}

/** On the first processor: opens the ports of the others, beside its own at `path`. */
export async function openOtherPorts(processors: Processors, path: string): Promise<void> {
  if (processors.index > 0) return
  for (let index = 1; index < processors.count; index++)
    await processors.call(index, OPEN_PORT, threadPortPath(path, index))
}

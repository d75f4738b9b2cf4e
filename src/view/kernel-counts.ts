/** The counts of the lab's links whose ends are a kernel's interfaces. */
import { readFileSync } from 'node:fs'
import { insideNamespace } from '../host/namespace.ts'
import type { RunningLab } from '../lab/running-lab.ts'
import { nodeOf } from '../lab/topology.ts'
import type { CountsEntry } from '../timeline/entries.ts'

type Totals = Pick<CountsEntry, 'packets' | 'bytes' | 'lost'>
type Devices = ReadonlyMap<string, { readonly sent: Totals; readonly received: Totals }>

/** @param text - of /proc/net/dev @see proc_pid_net(5) */
function parseDevices(text: string): Devices {
  const rows = [...text.matchAll(/^ *([^ :]+):(.*)$/gm)].map(([, name, rest]) => {
    const numbers = rest!.trim().split(/ +/).map(Number)
    const from = (at: number): Totals => ({
      bytes: numbers[at]!,
      packets: numbers[at + 1]!,
      lost: numbers[at + 3]!,
    })
    return [name!, { received: from(0), sent: from(8) }] as const
  })
  return new Map(rows)
}

export class KernelCounts {
  private readonly lab: RunningLab
  private readonly pidOf: (node: string) => number | undefined
  /** True if the lab is in a user namespace, whose network namespaces this process cannot enter. */
  private readonly isApart: boolean
  private readonly reported = new Map<string, Totals>()

  constructor(lab: RunningLab, pidOf: (node: string) => number | undefined) {
    this.lab = lab
    this.pidOf = pidOf
    this.isApart = lab.summary().holder !== null
  }

  /** @returns the counts that have changed */
  read(us: number): CountsEntry[] {
    const { topology } = this.lab
    const known = new Map<string, Devices | null>()
    const deviceOf = (end: { node: string; interface: string }) => {
      if (!known.has(end.node)) known.set(end.node, this.devicesOf(end.node))
      return known.get(end.node)?.get(end.interface)
    }
    return topology.links.flatMap(({ kind, ends }) =>
      ends.flatMap((end, at): CountsEntry[] => {
        const { node, interface: link } = end
        if (topology.ethernet === true && nodeOf(topology, node).kind !== 'linux') return []
        const totals =
          deviceOf(end)?.sent ?? (kind === 'pair' ? deviceOf(ends[1 - at]!)?.received : undefined)
        const before = this.reported.get(`${node} ${link}`)
        if (totals === undefined || (totals.packets === before?.packets && totals.lost === before.lost))
          return []
        this.reported.set(`${node} ${link}`, totals)
        return [{ type: 'counts', node, us, link, ...totals, queued: 0 }]
      }),
    )
  }

  /** @returns null if the namespace is gone, or out of reach */
  private devicesOf(node: string): Devices | null {
    const { lab } = this
    const read = (process: string): Devices =>
      parseDevices(readFileSync(`/proc/${process}/net/dev`, 'latin1'))
    try {
      if (this.isApart) return read(String(this.pidOf(node)))
      return insideNamespace(lab.site.shim, lab.namespacePath(node), () => read('thread-self'))
    } catch {
      return null
    }
  }
}

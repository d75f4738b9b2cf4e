/** The counts of the lab's links at their ends on kernel hosts. */
import { readFileSync } from 'node:fs'
import type { RunningLab } from '../../lab/netns/running-lab.ts'
import { endsHere } from '../../lab/topology/placement.ts'
import { nodeOf } from '../../lab/topology/topology.ts'
import type { CountsEntry } from '../../node/watch/entries.ts'
import { insideNamespace } from '../../stack/host/namespace.ts'

type Totals = Pick<CountsEntry, 'packets' | 'bytes' | 'lost'>
type Devices = ReadonlyMap<string, { readonly sent: Totals; readonly received: Totals }>

/** @returns the totals of each interface in a node's namespace; none if that is gone @see proc_pid_net(5) */
export function readDevices(lab: RunningLab, node: string): Devices {
  let text: string
  try {
    text = insideNamespace(lab.site.shim, lab.namespacePath(node), () =>
      readFileSync('/proc/thread-self/net/dev', 'latin1'),
    )
  } catch {
    return new Map()
  }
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
  /** The interfaces over which a kernel host sends, by node. */
  private readonly interfaces = new Map<string, string[]>()
  private readonly reported = new Map<string, Totals>()

  constructor(lab: RunningLab) {
    const { topology } = lab
    this.lab = lab
    for (const { node, interface: name } of topology.links.flatMap(link => endsHere(topology, link)))
      if (nodeOf(topology, node).kind === 'linux') this.interfaces.getOrInsert(node, []).push(name)
  }

  /** @returns the counts that have changed */
  read(us: number): CountsEntry[] {
    return [...this.interfaces].flatMap(([node, names]) => {
      const devices = readDevices(this.lab, node)
      return names.flatMap((link): CountsEntry[] => {
        const totals = devices.get(link)?.sent
        const before = this.reported.get(`${node} ${link}`)
        if (totals === undefined || (totals.packets === before?.packets && totals.lost === before.lost))
          return []
        this.reported.set(`${node} ${link}`, totals)
        return [{ type: 'counts', node, us, link, ...totals, queued: 0 }]
      })
    })
  }
}

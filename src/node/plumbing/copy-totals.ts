/** Bytes that a node has copied, and bytes that it has moved for programs. Their ratio shows the cost of copying. */
import type { CopyCounts } from '../../stack/streams/mblk/copy.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { protocolHosts } from '../../stack/transport/custom.ts'
import type { PartCounters } from '../network/network.ts'

export interface CopyTotals {
  /**
   * Copies by place: inside the stack, at the program's edge, in system calls, into the links' shared memory, and at
   * the IPC port.
   */
  readonly copies: CopyCounts
  /** Payload bytes that TCP and UDP received from or delivered to programs, each counted once. */
  readonly movedBytes: number
}

interface CountingNode {
  readonly runtime: Runtime
  readonly whole: { copies(): CopyCounts } | null
  counters(): PartCounters
}

export function copyTotals(node: CountingNode): CopyTotals {
  const { tcp = {}, udp = {} } = node.counters()
  const of = (counters: Readonly<Record<string, number>>, name: string): number => counters[name] ?? 0
  // The counters of a protocol in UDP's place are those of `udp` already.
  const ofSockets = [...(protocolHosts.get(node.runtime)?.installed.values() ?? [])]
    .filter(({ datagramDriver }) => datagramDriver !== undefined && datagramDriver.name !== 'udp')
    .reduce((sum, { counters = {} }) => sum + of(counters, 'bytes-in') + of(counters, 'bytes-out'), 0)
  const movedBytes =
    ofSockets +
    of(tcp, 'bytes-in') +
    of(tcp, 'bytes-out') -
    of(tcp, 'retransmitted-bytes') +
    of(udp, 'bytes-in') +
    of(udp, 'bytes-out')
  return { copies: node.whole?.copies() ?? node.runtime.arena.copies, movedBytes }
}

/** Finds the kernel's count of the packets that it dropped in front of a guest's device. */
import { readFileSync } from 'node:fs'
import type { Tun } from '../../../stack/driver/tun.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import type { NodeLoop } from '../../loop/loop.ts'

/** Column of the dropped outgoing packets, after the interface's name. @see proc_net(5) */
const TX_DROP_COLUMN = 11

/** An ordinary user cannot enter a guest's network, but can read the statistics of a process in it. */
export function watchGuestDrops(loop: NodeLoop, stream: Stream, pid: number): void {
  const { name } = (stream.driverState as Tun).device
  loop.paceWatch?.watchDrops(stream, `link ${stream.name}`, () => {
    const lines = readFileSync(`/proc/${pid}/net/dev`, 'latin1').split('\n')
    const line = lines.find(one => one.trimStart().startsWith(`${name}:`))!
    return Number(line.split(':')[1]!.trim().split(/\s+/)[TX_DROP_COLUMN])
  })
}

/** Follows the relay of one of a lab's machines, and reports the frames that its tunnels lose. */
import { setTimeout as delay } from 'node:timers/promises'
import { readTunnels } from '../../lab/netns/relay.ts'
import type { RunningLab } from '../../lab/netns/running-lab.ts'
import type { EntrySink } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { finding } from './feed.ts'

const READ_MS = 200
/** Time without losses after which the next loss becomes a finding again, in µs. */
const LOSS_FREE_US = 10_000_000

/** @throws StackError if the relay does not answer */
export async function followTunnels(lab: RunningLab, take: EntrySink, signal: AbortSignal): Promise<void> {
  const { names, here } = lab.topology.machines!
  const machine = names[here!]!
  let before: ReadonlyMap<string, number> | null = null
  let lossUs = Number.NEGATIVE_INFINITY
  for (; !signal.aborted; await delay(READ_MS)) {
    const reading = await readTunnels(lab)
    if (reading === null) return
    const totals = new Map(
      reading.tunnels.map(one => [`${one.link} ${one.group} ${one.machine}`, one.lost + one.overflows]),
    )
    let lost = 0
    for (const [key, total] of totals) lost += Math.max(0, total - ((before ?? totals).get(key) ?? 0))
    before = totals
    if (lost === 0) continue
    const us = hostNowUs()
    take([{ type: 'tunnel', us, machine, lost }])
    if (us - lossUs > LOSS_FREE_US)
      take(finding(`the tunnels of the machine ${machine} lose frames, which the lab did not ask for`))
    lossUs = us
  }
}

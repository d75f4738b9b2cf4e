/** Holds a lab in virtual time. Time stands still until `play`, which runs the simulation to its end. */
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { VerdictError } from '../../stack/base/verdict-rules.ts'
import { withSite } from '../inproc/inproc-foreground.ts'
import { Simulation } from '../sim/lab.ts'
import { refuseIgnored, withEvents } from '../topology/ignored.ts'
import type { Topology } from '../topology/topology.ts'
import type { HeldLab, HoldSteps } from './held-lab.ts'

/** Virtual time between two checks for an abort, in ms. */
const SLICE_MS = 1_000

const SILENT = (): void => {}

/** @returns the lab's last verdict */
export function holdSimulation(topology: Topology, { use }: HoldSteps): Promise<Verdict> {
  return withSite(topology, { say: SILENT }, async site => {
    const simulation = await Simulation.start(topology, { say: SILENT, sockets: site.sockets, isHeld: true })
    await site.up(simulation)
    const moving = new AbortController()
    const standing = simulation.standStill(moving.signal)
    let played: Promise<unknown> | null = null
    const run: HeldLab['play'] = async (events, signal) => {
      moving.abort()
      await standing
      await simulation.release(events)
      await simulation.runToEnd(async ms => {
        do await simulation.runTo(Math.min(ms, simulation.world.nowMs + SLICE_MS))
        while (simulation.world.nowMs < ms && !signal.aborted)
        signal.throwIfAborted()
      })
      return await simulation.end()
    }
    const hasPlayed = (): StackError =>
      new StackError('ERR_NOT_SUPPORTED', `play() has run the simulation ${topology.name} to its end`, {
        hint: 'make this call before play(), or start another lab; verdict() still works',
      })
    const play: HeldLab['play'] = (events, signal) => {
      if (played !== null) throw hasPlayed()
      refuseIgnored(withEvents(topology, events))
      const report = run(events, signal)
      played = report.catch(SILENT)
      return report
    }
    await use({ play, refusal: call => (played === null || call === 'verdict' ? null : hasPlayed()) })
    moving.abort()
    await standing
    await (played ?? simulation.end().catch(unlessVerdict))
    return simulation.verdict()
  })
}

/** The caller judges the last verdict itself. */
function unlessVerdict(error: unknown): void {
  if (!(error instanceof VerdictError)) throw error
}

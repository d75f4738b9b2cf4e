/** Holds a lab in virtual time. Time stands still until `play`, which runs the simulation to its end. */

import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { VerdictError } from '../../stack/base/verdict-rules.ts'
import { withSite } from '../inproc/inproc-foreground.ts'
import { LabInOneProcess } from '../kinds/in-one-process.ts'
import type { PlayedReports } from '../play/play.ts'
import { Simulation } from '../sim/lab.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { refuseIgnored, withEvents } from '../topology/ignored.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'
import type { HoldSteps } from './hold-in-real-time.ts'

/** Virtual time between two checks for an abort, in ms. */
const SLICE_MS = 1_000

const NOOP = (): void => {}

class HeldSimulation extends LabInOneProcess {
  private readonly simulation: Simulation
  private readonly resumed = new AbortController()
  private readonly idling: Promise<unknown>
  /** Resolves when the play has ended; null until it begins. */
  private playEnded: Promise<unknown> | null = null

  constructor(topology: Topology, simulation: Simulation) {
    super(simulation.features, new LabDirectory(topology.name), topology)
    this.simulation = simulation
    this.idling = simulation.runFrozen(this.resumed.signal)
  }

  override refusal(call: string): StackError | null {
    if (this.playEnded === null || call === 'verdict') return null
    return new StackError('ERR_NOT_SUPPORTED', `play() has run the simulation ${this.name} to its end`, {
      hint: 'make this call before play(), or start another lab; verdict() still works',
    })
  }

  override play(events: readonly LabEvent[], signal: AbortSignal): Promise<PlayedReports> {
    if (this.playEnded !== null) throw this.refusal('play')
    refuseIgnored(withEvents(this.topology, events))
    const report = this.runToEnd(events, signal)
    this.playEnded = report.catch(NOOP)
    return report
  }

  private async runToEnd(events: readonly LabEvent[], signal: AbortSignal): Promise<PlayedReports> {
    const { simulation } = this
    this.resumed.abort()
    await this.idling
    await simulation.release(events)
    await simulation.runToEnd(async ms => {
      do await simulation.runTo(Math.min(ms, simulation.world.nowMs + SLICE_MS))
      while (simulation.world.nowMs < ms && !signal.aborted)
      signal.throwIfAborted()
    })
    return await simulation.end()
  }

  async close(): Promise<void> {
    this.resumed.abort()
    await this.idling
    await (this.playEnded ?? this.simulation.end().catch(unlessVerdict))
  }
}

/** @returns the lab's last verdict */
export function holdSimulation(features: Features, topology: Topology, { use }: HoldSteps): Promise<Verdict> {
  return withSite(topology, { say: NOOP }, async site => {
    const simulation = await Simulation.start(features, topology, {
      log: NOOP,
      sockets: site.sockets,
      isPaused: true,
    })
    await site.up(simulation)
    const lab = new HeldSimulation(topology, simulation)
    await use(lab)
    await lab.close()
    return simulation.verdict()
  })
}

/** The caller judges the last verdict itself. */
function unlessVerdict(error: unknown): void {
  if (!(error instanceof VerdictError)) throw error
}

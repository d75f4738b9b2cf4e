/** Runs a lab in virtual time: at a pace that the page sets, or as fast as possible. */

import { setImmediate } from 'node:timers/promises'
import { type LabSite, withSite } from '../../lab/inproc/inproc-foreground.ts'
import { LabWatch } from '../../lab/inproc/lab-watch.ts'
import { outlineOf } from '../../lab/inspect/outline.ts'
import { Simulation, type SimulationReport } from '../../lab/sim/lab.ts'
import { capabilitiesOf } from '../../lab/topology/mode.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { Features } from '../../node/features.ts'
import type { EntrySink } from '../../node/watch/entries.ts'
import type { VerdictRules } from '../../stack/base/verdict-rules.ts'
import { CLEAN_VERDICT } from '../../stack/base/verdict-sum.ts'
import { type Feed, originInOneProcess } from './feed.ts'
import { LocalControls } from './local-controls.ts'

/** Virtual time between two checks of the signal in a run without a pace, in ms. */
const STEP_MS = 100

export interface SimFeedOptions {
  /** Virtual seconds per real second at the start; 1 by default. */
  readonly pace?: number | undefined
  /** The state directory in which other commands find the lab. Without it, they do not. */
  readonly state?: string
  /** Called with one line of text for each event. */
  readonly say?: (text: string) => void
}

const describe = (topology: Topology): Pick<Feed, 'outline' | 'origin' | 'expect'> => ({
  outline: outlineOf(topology),
  origin: originInOneProcess(topology),
  expect: topology.expect,
})

function start(
  features: Features,
  topology: Topology,
  sink: EntrySink,
  print: (text: string) => void,
  {
    site,
    hasPackets,
    rules,
  }: { site?: LabSite | undefined; hasPackets?: boolean | undefined; rules?: VerdictRules },
): Promise<Simulation> {
  const watch = new LabWatch(topology)
  watch.follow(sink, hasPackets)
  return Simulation.start(features, topology, {
    log: print,
    watch,
    ...(rules && { rules }),
    ...(site && { sockets: site.sockets }),
  })
}

/** The lab runs until the signal aborts. Its results are summed up when `lab up` would end it. */
export function simFeed(features: Features, topology: Topology, options: SimFeedOptions = {}): Feed {
  const { pace = 1, state, say = () => {} } = options
  const controls = new LocalControls(features, capabilitiesOf({ mode: 'sim' }), pace)
  const run = async (sink: EntrySink, signal: AbortSignal, site?: LabSite): Promise<void> => {
    const rules: VerdictRules = { measures: 'nothing', expect: topology.expect }
    const simulation = await start(features, topology, sink, say, { site, rules })
    await site?.up(simulation)
    simulation.concludeAtEnd()
    controls.attach(simulation, simulation.lab)
    await simulation.runAt({ secondsPerSecond: controls.pace!, signal }, Number.POSITIVE_INFINITY)
    simulation.watch.close()
    await simulation.end()
  }
  return {
    ...describe(topology),
    controls,
    started: controls.attached,
    run: (sink, signal) =>
      state === undefined
        ? run(sink, signal)
        : withSite(topology, { say, state }, site => run(sink, signal, site)),
  }
}

/**
 * The run of `lab up --mode sim`, as fast as possible.
 * @param seconds - of virtual time; by default as long as `lab up` runs
 * @param waitForDrain - resolves when the sink can take more
 * @param onReport - called with the results at the end
 */
export function fastSimFeed(
  features: Features,
  topology: Topology,
  seconds?: number,
  waitForDrain: () => Promise<unknown> = setImmediate,
  onReport?: (report: SimulationReport) => void,
): Feed {
  let verdict = CLEAN_VERDICT
  return {
    ...describe(topology),
    controls: null,
    verdict: async () => verdict,
    async run(sink, signal) {
      const simulation = await start(features, topology, sink, () => {}, { hasPackets: this.hasPackets })
      let ms = 0
      const runTo = async (endMs: number): Promise<void> => {
        for (; ms < endMs && !signal.aborted; await waitForDrain()) {
          ms = Math.min(endMs, ms + STEP_MS)
          await simulation.runTo(ms)
        }
      }
      await (seconds === undefined ? simulation.runToEnd(runTo) : runTo(seconds * 1_000))
      const report = await simulation.end()
      verdict = report.verdict
      onReport?.(report)
    },
  }
}

/** `lab up --play`: the events of a lab file in real time. */

import { setTimeout as delay } from 'node:timers/promises'
import { eventText, eventWords } from '../../../lab/file/events/events.ts'
import { endingEvents, traceRestarts } from '../../../lab/file/events/plain-events.ts'
import { askInprocVerdict } from '../../../lab/inproc/lab-client.ts'
import { askFailedModules, labFailureText } from '../../../lab/inspect/failed-modules.ts'
import { askQueueFaults } from '../../../lab/inspect/queue-faults.ts'
import { canApply } from '../../../lab/netns/apply-event.ts'
import type { RunningLab } from '../../../lab/netns/running-lab.ts'
import { askVerdict } from '../../../lab/netns/verdicts.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import type { LabEvent, Topology } from '../../../lab/topology/topology.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { unplayedEvent } from '../../../stack/base/unplayed-event.ts'
import type { Verdict } from '../../../stack/base/verdict.ts'
import { checkVerdict, unreadVerdict, VerdictError } from '../../../stack/base/verdict-rules.ts'
import { uniteVerdicts, verdictBetween } from '../../../stack/base/verdict-sum.ts'
import { shownImpair } from '../../../stack/module/impair/impair-keys.ts'
import { Deviations } from '../../../stack/streams/deviations.ts'
import { iperfObstacle } from './played-iperf.ts'
import { type WorkloadReports, Workloads } from './workloads.ts'

/** Time for which pings without an end go on after the last event, in ms, as in a simulation. */
const PINGS_GO_ON_MS = 5_000
/** Interval between checks that no other command has removed the lab, in ms. */
const CHECK_MS = 1_000
const WORKLOADS = ['ping', 'stop-ping', 'iperf']

export interface PlayedLab {
  /** Null for a lab in this process. */
  readonly running: RunningLab | null
  /** True if the lab was up before this command, and may have a past of its own. */
  readonly wasUp?: boolean
  apply(event: LabEvent): Promise<void>
}

export interface PlayedReports extends WorkloadReports {
  /** The verdict of the time in which the events were played. */
  readonly verdict: Verdict
}

const shown = (event: LabEvent): string => eventWords({ ...event, options: shownImpair(event.options) })

const isPlayable = ({ action }: LabEvent, { mode }: Topology): boolean =>
  WORKLOADS.includes(action) || canApply(action, mode)

/**
 * Picks the events that the lab's mode can play, and names the others.
 * @throws StackError `ERR_NOT_SUPPORTED` for a throughput test that it cannot play
 */
export function playableEvents(topology: Topology, warn: (text: string) => void): LabEvent[] {
  if (topology.events === undefined) warn(`${topology.name} has no events to play`)
  return (topology.events ?? []).filter(event => {
    const words = `"at ${event.atMs / 1_000}s: ${shown(event)}"`
    const obstacle = event.action === 'iperf' ? iperfObstacle(event, topology) : null
    if (obstacle !== null) throw new StackError('ERR_NOT_SUPPORTED', `${words} cannot be played: ${obstacle}`)
    if (!isPlayable(event, topology)) warn(`${words} is left out: it needs --mode sim`)
    return isPlayable(event, topology)
  })
}

/**
 * Plays one event after the other. An impossible one is reported and skipped, together with its end.
 * @throws VerdictError `ERR_MODULE_FAULT` if a user's code has failed
 */
export async function playEvents(
  topology: Topology,
  lab: PlayedLab,
  say: (text: string) => void,
  signal: AbortSignal,
): Promise<PlayedReports> {
  const workloads = new Workloads(topology, lab.running, signal)
  const { events = [] } = topology
  const due = events.filter(event => isPlayable(event, topology))
  const skipped = new Deviations(Date.now)
  const skip = (event: LabEvent, why: string): void =>
    skipped.note(unplayedEvent(eventText({ ...event, options: shownImpair(event.options) }), why))
  for (const event of events) if (!isPlayable(event, topology)) skip(event, 'it needs --mode sim')
  const directory = lab.running?.directory ?? new LabDirectory(topology.name)
  const readVerdict = (): Promise<Verdict> =>
    lab.running ? askVerdict(lab.running) : askInprocVerdict(directory)
  const before = lab.wasUp ? await readVerdict() : withoutStart(await readVerdict())
  // The traces have run while the nodes started.
  for (const restart of traceRestarts(topology)) await lab.apply(restart)
  const beganMs = performance.now()
  const nowMs = (): number => performance.now() - beganMs
  const id = lab.running?.summary().id
  const goesOn = (): boolean => !signal.aborted && lab.running?.summary().id === id
  const reach = async (ms: number): Promise<boolean> => {
    while (goesOn() && nowMs() < ms)
      await delay(Math.max(0, Math.min(ms - nowMs(), CHECK_MS)), null, { signal }).catch(() => {})
    return goesOn()
  }
  while (due.sort((a, b) => a.atMs - b.atMs).length > 0 && (await reach(due[0]!.atMs))) {
    const event = due.shift()!
    say(`${(nowMs() / 1_000).toFixed(3)} s: ${shown(event)}`)
    try {
      if (!workloads.play(event)) await lab.apply(event)
      due.push(...endingEvents(event, topology))
    } catch (error) {
      if (error instanceof StackError) {
        say(error.message)
        skip(event, error.message)
      } else if (!signal.aborted) throw error
    }
  }
  if (workloads.isPinging) await reach(nowMs() + PINGS_GO_ON_MS)
  const reports = await workloads.end()
  const isGone = lab.running?.summary().id !== id
  const after = isGone ? unreadVerdict(Date.now()) : await readVerdict()
  const verdict = uniteVerdicts([verdictBetween(before, after), skipped.read()])
  // A module that failed before the first event is missing from this verdict, and from the measurement too.
  const fault = topology.expect?.includes('code')
    ? undefined
    : await askFault(directory, topology, Date.now() - nowMs())
  const hint = verdict.deviations.find(({ kind }) => kind === 'code')?.remedy
  if (fault !== undefined)
    throw new VerdictError(verdict, 'ERR_MODULE_FAULT', fault, hint === undefined ? {} : { hint })
  checkVerdict(verdict, { measures: 'real', expect: topology.expect })
  return { ...reports, verdict }
}

async function askFault(
  directory: LabDirectory,
  topology: Topology,
  sinceMs: number,
): Promise<string | undefined> {
  const [queueFault] = await askQueueFaults(directory, topology, sinceMs)
  return queueFault ?? (await askFailedModules(directory, topology.nodes)).map(labFailureText)[0]
}

/** Code that failed or was skipped while a lab started for a measurement belongs to that measurement. */
const withoutStart = ({ deviations, lateness }: Verdict): Verdict => ({
  deviations: deviations.filter(({ kind }) => kind !== 'code' && kind !== 'skipped'),
  lateness,
})

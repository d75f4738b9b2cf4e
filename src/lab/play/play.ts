/** Plays the events of a lab file in real time. */

import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { unplayedEvent } from '../../stack/base/unplayed-event.ts'
import type { Deviation, Verdict } from '../../stack/base/verdict.ts'
import { checkVerdict, unreadVerdict, VerdictError } from '../../stack/base/verdict-rules.ts'
import { verdictBetween } from '../../stack/base/verdict-span.ts'
import { CLEAN_VERDICT, uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import { impairForDisplay } from '../../stack/module/impair/impair-keys.ts'
import { Deviations } from '../../stack/streams/health/deviations.ts'
import { eventText, eventWords } from '../file/events/events.ts'
import { traceRestarts, undoEvents } from '../file/events/plain-events.ts'
import { canPlay } from '../file/events/real-time-actions.ts'
import { isWorkload, planWorkload } from '../file/events/workload-plan.ts'
import { labFailureText, queryFailedModules, queryQueueFaults } from '../inspect/failed-modules.ts'
import { inprocStatus, type LabStatus, labStatus } from '../inspect/status.ts'
import { applyEvent } from '../netns/apply-event.ts'
import { kernelObstacle, pauseObstacle } from '../netns/flows/obstacles.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { acceptsIgnored, refuseIgnored } from '../topology/ignored.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'
import { conditionDeviations } from './lab-condition.ts'
import { OtherFaults } from './other-faults.ts'
import { PlayClock } from './play-clock.ts'
import { iperf3Obstacle, usesIperf3 } from './played-iperf.ts'
import { PlayedStalls } from './played-stalls.ts'
import { type WorkloadReports, Workloads } from './workloads.ts'

/** Time for which pings without an end go on after the last event, in ms, as in a simulation. */
const PING_LINGER_MS = 5_000
/** Interval between checks that no other command has removed the lab, in ms. */
const CHECK_MS = 1_000

export interface PlayedLab {
  /** Null for a lab in this process. */
  readonly running: RunningLab | null
  /** True if the lab was up before this command, and may have a past of its own. */
  readonly wasUp?: boolean
  /** The faults with which the caller has prepared the lab. They are a part of the experiment. */
  readonly ownFaults?: readonly LabEvent[]
  /** Only a lab in this process needs it. */
  apply?(event: LabEvent): Promise<void>
  /** For a lab in this process: the number of faults so far that did not come through `apply`. */
  otherFaults?(): number
}

/** The measurements of played events: pings in `traffic`, and the workloads in `iperf` and `flows`. @sealed */
export interface PlayedReports extends WorkloadReports {
  /** The verdict of the time in which the events were played. */
  readonly verdict: Verdict
}

const formatEvent = (event: LabEvent): string =>
  eventWords({ ...event, options: impairForDisplay(event.options) })

const isPlayable = (features: Features, { action }: LabEvent, { mode }: Topology): boolean =>
  canPlay(features, action, mode)

function unplayableReason(event: LabEvent, topology: Topology): string | null {
  if (!isWorkload(event)) return null
  const plan = planWorkload(event, topology)
  const obstacle = kernelObstacle(plan, topology)
  return (
    obstacle ??
    (usesIperf3(event, topology) ? iperf3Obstacle(event, topology) : pauseObstacle(plan, topology))
  )
}

/**
 * Picks the events that the lab's mode can play. There are others only if the lab accepts that.
 * @throws StackError `ERR_NOT_SUPPORTED` for an event that it cannot play, or as {@link refuseIgnored}
 */
export function playableEvents(features: Features, topology: Topology): LabEvent[] {
  refuseIgnored(topology, true)
  return (topology.events ?? []).filter(event => {
    const isRefused = !isPlayable(features, event, topology) && !acceptsIgnored(topology)
    const obstacle = isRefused ? 'it needs --mode sim' : unplayableReason(event, topology)
    if (obstacle === null) return isPlayable(features, event, topology)
    const words = `"at ${event.atMs / 1_000}s: ${formatEvent(event)}"`
    throw new StackError('ERR_NOT_SUPPORTED', `${words} cannot be played: ${obstacle}`)
  })
}

/**
 * Plays one event after the other. An impossible one is skipped, together with its end.
 * @throws VerdictError `ERR_MODULE_FAULT` if a user's code has failed, `ERR_DEVIATION` for other failures
 */
export async function playEvents(
  features: Features,
  topology: Topology,
  lab: PlayedLab,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<PlayedReports> {
  const due = playableEvents(features, topology)
  const deviations = new Deviations(Date.now)
  const skip = (event: LabEvent, reason: string): void =>
    deviations.note(unplayedEvent(eventText({ ...event, options: impairForDisplay(event.options) }), reason))
  const directory = lab.running?.directory ?? new LabDirectory(topology.name)
  // A lab that cannot be read gets a verdict that says so.
  const readStatus = (): Promise<LabStatus | null> =>
    (lab.running ? labStatus(lab.running) : inprocStatus(directory, topology)).catch(() => null)
  const first = await readStatus()
  const journalled = new OtherFaults(directory.journal)
  const otherFaults = (): number => lab.otherFaults?.() ?? journalled.count()
  const earlierFaults = otherFaults()
  const stalls = new PlayedStalls(lab.running)
  const apply = (event: LabEvent): Promise<void> =>
    stalls.around(event, () =>
      journalled.exclude(() => lab.apply?.(event) ?? applyEvent(lab.running!, event, signal)),
    )
  const id = lab.running?.summary().id
  const clock = new PlayClock()
  const sleepUntil = async (ms: number): Promise<boolean> => {
    const isRunning = (): boolean => !signal.aborted && lab.running?.summary().id === id
    while (isRunning() && clock.nowMs() < ms)
      await clock.sleepUntil(Math.ceil(1_000 * Math.min(ms, clock.nowMs() + CHECK_MS)), signal)
    return isRunning()
  }
  const workloads = new Workloads({
    features,
    topology,
    running: lab.running,
    clock,
    noteDeviation: one => deviations.note(one),
    noteStall: stalls.note,
    signal,
  })
  const play = async (event: LabEvent): Promise<void> => {
    report(`${(clock.nowMs() / 1_000).toFixed(3)} s: ${formatEvent(event)}`)
    try {
      await workloads.play(event, () => apply(event))
      due.push(...undoEvents(features, event, topology))
    } catch (error) {
      if (error instanceof StackError) {
        report(error.message)
        skip(event, error.message)
      } else if (!signal.aborted) throw error
    }
  }
  // The traces have run while the nodes started.
  const begin = async (): Promise<void> => {
    for (const restart of traceRestarts(topology)) await apply(restart)
  }
  const onPrepared = (): Promise<void> => stalls.start(due)
  const reports = await playSequentially(due, workloads, {
    clock,
    sleepUntil,
    prepared: onPrepared,
    begin,
    play,
  }).finally(() => {
    workloads.close()
    return stalls.stop()
  })
  const changes = otherFaults() - earlierFaults
  const ofLab =
    lab.running?.summary().id === id
      ? verdictOfPlay(topology, lab, first, await readStatus(), changes)
      : removedVerdict()
  const verdict = stalls.complete(uniteVerdicts([ofLab, deviations.read()]))
  // A module that failed before the first event is missing from this verdict, and from the measurement too.
  const fault = topology.expect?.includes('code')
    ? undefined
    : await queryFault(directory, topology, Date.now() - clock.nowMs())
  const hint = verdict.deviations.find(({ kind }) => kind === 'code')?.remedy
  if (fault !== undefined)
    throw new VerdictError(verdict, 'ERR_MODULE_FAULT', fault, hint === undefined ? {} : { hint })
  checkVerdict(verdict, { measures: 'real', expect: topology.expect })
  return { ...reports, verdict }
}

const removedVerdict = (): Partial<Verdict> => ({
  deviations: [
    {
      ...{ kind: 'skipped', place: 'the lab', count: 1, unit: 'measurement', lastMs: Date.now() },
      text: 'cut short, because another command has removed the lab',
      remedy: 'repeat the run, and leave the lab alone while it measures',
    },
  ],
})

interface PlaySteps {
  readonly clock: PlayClock
  /** Waits for a time, in ms. @returns false if the play is over */
  sleepUntil(ms: number): Promise<boolean>
  /** Called when the nodes are ready, before the clock starts. */
  prepared(): Promise<void>
  /** Called at 0 s, before the first event. */
  begin(): Promise<void>
  play(event: LabEvent): Promise<void>
}

/** @param due - the events; playing one may add its end to them */
async function playSequentially(
  due: LabEvent[],
  workloads: Workloads,
  steps: PlaySteps,
): Promise<WorkloadReports> {
  const sorted = (): LabEvent[] => due.sort((a, b) => a.atMs - b.atMs)
  await workloads.start(sorted(), steps.prepared)
  await workloads.openAhead(due)
  if (await steps.sleepUntil(0)) await steps.begin()
  while (sorted().length > 0) {
    const opensAtMs = await workloads.openAhead(due)
    const { atMs } = due[0]!
    if (!(await steps.sleepUntil(Math.min(opensAtMs, atMs)))) break
    if (atMs < opensAtMs) await steps.play(due.shift()!)
  }
  if (workloads.isPinging) await steps.sleepUntil(steps.clock.nowMs() + PING_LINGER_MS)
  return await workloads.end()
}

async function queryFault(
  directory: LabDirectory,
  topology: Topology,
  sinceMs: number,
): Promise<string | undefined> {
  const [queueFault] = await queryQueueFaults(directory, topology, sinceMs)
  return queueFault ?? (await queryFailedModules(directory, topology.nodes)).map(labFailureText)[0]
}

/** A status is null if it could not be read. @param changes - by faults from outside the play */
function verdictOfPlay(
  topology: Topology,
  { wasUp = false, ownFaults }: PlayedLab,
  first: LabStatus | null,
  last: LabStatus | null,
  changes: number,
): Verdict {
  const now = Date.now()
  // Code that failed or was skipped while a lab started for a measurement belongs to that measurement.
  const isPast = (one: Deviation): boolean => wasUp || (one.kind !== 'code' && one.kind !== 'skipped')
  const start = first?.verdict ?? CLEAN_VERDICT
  const before = { ...start, deviations: start.deviations.filter(isPast) }
  const span = verdictBetween(before, last?.verdict ?? unreadVerdict(now))
  const deviations = conditionDeviations(topology, span, first, last, now, changes, ownFaults)
  return uniteVerdicts([span, { deviations }])
}

/** Applies an event to a lab in namespaces: for `lab fault`, for the page, and for `lab up --play`. */

import { rulesOf } from '../file/events/actions.ts'
import type { FaultState } from '../file/events/differences.ts'
import { plainEvents } from '../file/events/plain-events.ts'
import type { RealTimeFault } from '../file/events/real-time-actions.ts'
import { readTraffic, trafficOfEvent } from '../file/events/traffic.ts'
import { impairedNow } from '../file/impairments.ts'
import { startedBy, startSpawned } from '../state/spawned-programs.ts'
import { isHere, nodesHere } from '../topology/placement.ts'
import type { LabAction, LabEvent } from '../topology/topology.ts'
import { updateCable } from './cable.ts'
import { withCarrier } from './carrier-return.ts'
import { programProblem } from './hosts/state.ts'
import { resetRoutes, updateStacks, withCarrierUpdates } from './lab-routes.ts'
import { linkFaults, oneWaySender, setLink, setPartition } from './link-faults.ts'
import { applyDeferredImpairments, clearImpairment, impairLink, restartTrace } from './live-impairments.ts'
import { changeTraffic } from './live-traffic.ts'
import { type LabLockName, withLabLock } from './locks.ts'
import {
  continueNode,
  killNode,
  pauseNode,
  powerOffNode,
  processState,
  startWithoutSpawned,
  untilPaused,
} from './node-faults.ts'
import { startTrimmer } from './node-process.ts'
import { writePortFaults } from './port-faults.ts'
import { updateTunnels } from './relay.ts'
import { resetConnectionsOf } from './reset-connections.ts'
import { routerState, startRouter } from './router-state.ts'
import type { RunningLab } from './running-lab.ts'
import { trafficFaults } from './traffic-journal.ts'
import { updateUplink } from './uplink.ts'
import { hasGateway } from './uplink-gateway.ts'
import { saveVerdict } from './verdicts.ts'

type ApplyFault = (lab: RunningLab, target: string, event: LabEvent, signal?: AbortSignal) => unknown

const FAULTS: Partial<Record<LabAction, ApplyFault>> = {
  cut: (lab, link, { options }) => setLink(lab, link, 'down', options['from']),
  join: (lab, link) => withCarrier(lab, link, () => setLink(lab, link, 'up')),
  impair: async (lab, link, { options: { from, ...values }, restartsTrace }) => {
    await impairLink(lab, link, values, from)
    if (restartsTrace) await restartTrace(lab, link, from)
  },
  clear: (lab, link, { options }) => clearImpairment(lab, link, options['from']),
  partition: async (lab, _, { targets }) => {
    setPartition(
      lab,
      targets.map(group => group.split(',')),
    )
    await updateTunnels(lab)
  },
  heal: lab => setPartition(lab, null),
  'reset-connections': (lab, target) => resetConnectionsOf(lab, readTraffic(lab.topology, target)!),
  kill: (lab, node) => killNode(lab, node),
  'power-off': (lab, node) => powerOffNode(lab, node),
  stop: (lab, node) => killNode(lab, node, true),
  start: (lab, node, _, signal) => startWithoutSpawned(lab, node, signal),
  restart: async (lab, node, _, signal) => {
    await withLabLock(lab, 'faults', signal, async () => {
      if (['running', 'paused'].includes(processState(lab, node))) await killNode(lab, node)
    })
    await startWithoutSpawned(lab, node, signal)
  },
  pause: async (lab, node) => {
    await saveVerdict(lab, node)
    pauseNode(lab, node)
    await untilPaused(lab, node)
  },
  continue: async (lab, node) => {
    continueNode(lab, node)
    await applyDeferredImpairments(lab, node)
  },
} satisfies Record<RealTimeFault, ApplyFault>

function playerOf({ topology }: RunningLab, event: LabEvent): ApplyFault {
  const traffic = trafficOfEvent(topology, event)
  return traffic === null ? FAULTS[event.action]! : lab => changeTraffic(lab, traffic, event)
}

/** In a lab on several machines, the result has all links, but only the nodes of this machine. */
export function faultState(lab: RunningLab): FaultState {
  const summary = lab.summary()
  const { links } = lab.topology
  const nodes = nodesHere(lab.topology)
  const { down, partition } = linkFaults(summary)
  const states = nodes.map(({ name }) => processState(lab, name, summary))
  const traffic = trafficFaults(lab.topology, summary.faults)
  const nodesIn = (...wanted: string[]): string[] =>
    nodes.flatMap(({ name }, i) => (wanted.includes(states[i]!) ? name : []))
  const failed = nodesIn('running', 'paused').filter(name => programProblem(lab.directory, name) !== null)
  return {
    links: links.map(link => impairedNow(link, summary.faults)),
    cuts: links
      .map(link => ({ link: link.name, from: oneWaySender(summary, link) }))
      .filter(({ link, from }) => from !== undefined || down.has(link)),
    partition,
    ...(traffic.length > 0 && { traffic }),
    nodes: { pause: nodesIn('paused'), ended: nodesIn('stopped', 'dead'), failed },
  }
}

export const updatePortFaults = (lab: RunningLab): void => writePortFaults(lab, () => faultState(lab))

const isForOtherMachine = (lab: RunningLab, { action, targets }: LabEvent): boolean =>
  rulesOf(lab.features, action).targets[0] === 'node' &&
  !isHere(lab.topology, lab.node(targets[0] ?? '').name)

const isStart = ({ action }: LabEvent): boolean => action === 'start' || action === 'restart'

async function playPlain(lab: RunningLab, plain: LabEvent, signal: AbortSignal | undefined): Promise<void> {
  const target = plain.targets[0] ?? ''
  await withCarrierUpdates(lab, () => playerOf(lab, plain)(lab, target, plain, signal))
  updatePortFaults(lab)
  // The node has missed the cuts and joins of its links.
  if (isStart(plain) || plain.action === 'continue') await updateStacks(lab, [lab.node(target)])
}

function playSerialized(lab: RunningLab, event: LabEvent, signal: AbortSignal | undefined): Promise<void> {
  const turn: LabLockName = isStart(event) ? `start.${lab.node(event.targets[0] ?? '').name}` : 'faults'
  return withLabLock(lab, turn, signal, async () => {
    for (const plain of plainEvents(event, lab.topology, () => faultState(lab)))
      await playPlain(lab, plain, signal)
  })
}

/** A step that fails, such as the start of one node, does not keep the others from being undone. */
async function reset(lab: RunningLab, event: LabEvent, signal: AbortSignal | undefined): Promise<void> {
  // This starts the cable process again if it has died.
  await withLabLock(lab, 'faults', signal, () => updateCable(lab))
  if (hasGateway(lab.topology)) await updateUplink(lab)
  startTrimmer(lab.directory, lab.site.mark)
  if (routerState(lab) === 'dead') await startRouter(lab)
  const [done, errors]: [LabEvent[], unknown[]] = [[], []]
  const recordError = (error: unknown): void => {
    if (signal?.aborted) throw error
    errors.push(error)
  }
  for (const plain of plainEvents(event, lab.topology, () => faultState(lab)))
    await playSerialized(lab, plain, signal).then(() => done.push(plain), recordError)
  if (event.targets.length === 0) await resetRoutes(lab).catch(recordError)
  await startSpawned(lab.directory, startedBy(done), signal).catch(recordError)
  if (errors.length > 0) throw errors[0]
}

/**
 * Events that are given at the same time take turns. In a lab on several machines, each machine must get every event,
 * and applies it to its own nodes and ends of links.
 * @param event - one that `canApply` accepts
 * @throws StackError if it is impossible now
 */
export async function applyEvent(lab: RunningLab, event: LabEvent, signal?: AbortSignal): Promise<void> {
  if (isForOtherMachine(lab, event)) return
  if (event.action === 'reset')
    return await withLabLock(lab, 'reset', signal, () => reset(lab, event, signal))
  await playSerialized(lab, event, signal)
  await startSpawned(lab.directory, startedBy([event]), signal)
}

/** The status of a lab's nodes and links. */

import { dirname } from 'node:path'
import { formatNodeExit } from '../../node/base/dead-node.ts'
import { withFailures } from '../../node/base/failed-module.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import { endText, type ProcessEnd, readProcessEnd } from '../../stack/host/process/process-end.ts'
import { impairForDisplay } from '../../stack/module/impair/impair-keys.ts'
import { differencesOf, type FaultState, type FileDifference } from '../file/events/differences.ts'
import type { Partition } from '../file/events/partition.ts'
import type { LinkImpairment } from '../file/impairments.ts'
import { queryInprocVerdict, queryLab } from '../inproc/lab-client.ts'
import { faultState } from '../netns/apply-event.ts'
import { cableState } from '../netns/cable.ts'
import { CONTROL_TIMEOUT_MS, controlAnswers } from '../netns/health.ts'
import { hostState, programProblem } from '../netns/hosts/state.ts'
import { isDown } from '../netns/link-faults.ts'
import {
  currentLinkAddresses,
  currentNodeAddresses,
  type LiveAddresses,
  queryAddresses,
} from '../netns/live-addresses.ts'
import { type ProcessState, processState } from '../netns/node-faults.ts'
import { routerState } from '../netns/router-state.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { gatewayState } from '../netns/uplink-gateway.ts'
import { queryLabVerdict } from '../netns/verdicts.ts'
import { stateProblemOf } from '../state/disk-full.ts'
import { type JournalSummary, readSummary } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { publishedPorts } from '../state/published-ports.ts'
import { cidrAddress } from '../topology/addressing.ts'
import type { LabMode } from '../topology/mode.ts'
import { endsHere, isRemotePair, machineOf, nodesHere, remoteDevice } from '../topology/placement.ts'
import { hasCable, lowerOf, withStackedCuts } from '../topology/stacked-links.ts'
import {
  FABRIC,
  type LabLink,
  type LabNode,
  type NodeKind,
  namespaceName,
  type PortOnHost,
  type Topology,
} from '../topology/topology.ts'
import { type LabFailure, queryFailedModules, queryQueueFaults } from './failed-modules.ts'
import { type MachineStatus, machineStatus } from './machine-status.ts'
import { queryRouteDifferences, type RouteDifference, routeDifferenceLines } from './route-differences.ts'
import { sharedProblem, unresponsiveCableText, unresponsiveNodeText } from './unresponsive.ts'
import { type BlamedModule, queryWrongPackets } from './wrong-packets.ts'

export { impairmentText } from '../file/events/differences.ts'

/** The state of one node in a {@link LabStatus}. @sealed */
export interface LabNodeStatus {
  readonly name: string
  readonly kind: NodeKind
  /** Name of the node's machine; absent in a lab on one machine. */
  readonly machine?: string
  /** Process state. A kernel host is `up` in place of `running`, and `dead` if its start did not complete. */
  readonly state: ProcessState | 'up'
  /** Whether the control port answers, and the node's servers run. A paused node is not healthy. */
  readonly healthy: boolean
  /** Reason why a node is not healthy, unless a fault has stopped or paused it. */
  readonly problem?: string
  /** Present if the problem is only that its process has not answered in time. */
  readonly isSilent?: true
  /** The signal or exit code of a dead node's process, if it was recorded. */
  readonly ended?: ProcessEnd
  readonly pid: number | null
  /** Present if the node runs in a shared process, or did so last. */
  readonly sharesProcess?: true
  /** In a lab with shared processes, the reason why this node has a process of its own. */
  readonly ownProcess?: string
  readonly namespace: string
  readonly addresses: readonly string[]
  /** The ports of the host that lead to the node; absent for none. */
  readonly ports?: readonly PortOnHost[]
  readonly control: string | null
  readonly log: string
}

/** The state of one link in a {@link LabStatus}. @sealed */
export interface LabLinkStatus extends LinkImpairment {
  readonly name: string
  readonly kind: 'pair' | 'segment'
  readonly ends: readonly string[]
  /** Addresses of each end; none for a switch. */
  readonly addresses: readonly (readonly string[])[]
  readonly state: 'up' | 'down'
}

/** The logs of the processes that serve a whole lab. */
const HELPER_LOGS = { cable: FABRIC, router: `${FABRIC}.router`, gateway: `${FABRIC}.uplink` } as const
type LabHelper = keyof typeof HELPER_LOGS
type HelperEnd = ProcessEnd & { readonly process: LabHelper; readonly machine?: string }

/** The state of a lab's nodes and links, as `putnext lab status --json` prints it. @sealed */
export interface LabStatus {
  readonly name: string
  readonly mode: LabMode
  readonly nodes: readonly LabNodeStatus[]
  readonly links: readonly LabLinkStatus[]
  readonly partition: Partition | null
  /** The faults by which the lab differs from its file. */
  readonly differences: readonly FileDifference[]
  /** Present if the routes of some nodes differ from the lab's plan. */
  readonly routeDifferences?: readonly RouteDifference[]
  /** Present if the state directory is full: what that means, and what to do. */
  readonly stateProblem?: string
  /** The tunnels of each machine; absent in a lab on one machine. */
  readonly machines?: readonly MachineStatus[]
  /** Present if a fault of a link has reached only some of the lab's machines. */
  readonly halfApplied?: true
  /** State of the process that impairs links; absent if the lab needs none. */
  readonly cable?: 'running' | 'dead'
  /** Present if that process runs but does not answer: the reason, and what to do. */
  readonly cableProblem?: string
  /** State of the process of `routing: shortest`. */
  readonly router?: 'running' | 'dead'
  /** State of the uplink's gateway, if the lab has one. */
  readonly gateway?: 'running' | 'dead'
  /** Present if some of these three processes are dead: how they ended, if that was recorded. */
  readonly ended?: readonly HelperEnd[]
  /** Present with `verify: true`. */
  readonly wrongPackets?: readonly BlamedModule[]
  /** Present if users' queues have failed: the reasons. */
  readonly queueFaults?: readonly string[]
  /** Present if modules have failed, until they are replaced or dismissed. */
  readonly failedModules?: readonly LabFailure[]
  /** The deviations from the lab's settings since it came up. */
  readonly verdict?: Verdict
}

/** The current addresses of the nodes that answer. */
async function liveAddressesOf(statuses: readonly LabNodeStatus[]): Promise<LiveAddresses> {
  const found = await Promise.all(
    statuses.map(async ({ name, control, healthy }) => {
      const addresses = control !== null && healthy ? await queryAddresses(control) : null
      return addresses === null ? [] : [[name, addresses] as const]
    }),
  )
  return new Map(found.flat())
}

function withAddresses(
  topology: Topology,
  statuses: readonly LabNodeStatus[],
  live: LiveAddresses,
): LabNodeStatus[] {
  const nodes = nodesHere(topology)
  return statuses.map((status, i) => ({
    ...status,
    addresses: currentNodeAddresses(topology, nodes[i]!, live),
  }))
}

async function helperEnds(lab: RunningLab, states: Record<LabHelper, string>): Promise<HelperEnd[]> {
  const { machines } = lab.topology
  const ends: HelperEnd[] = []
  for (const process of Object.keys(states) as LabHelper[]) {
    const end =
      states[process] === 'dead' ? await readProcessEnd(lab.directory.log(HELPER_LOGS[process])) : null
    if (end !== null)
      ends.push({ process, ...end, ...(machines && { machine: machines.names[machines.here!]! }) })
  }
  return ends
}

async function nodeStatus(lab: RunningLab, node: LabNode): Promise<LabNodeStatus> {
  const isStack = node.kind !== 'linux'
  const control = lab.directory.socket(node.name)
  const state = isStack ? processState(lab, node.name) : hostState(lab.summary(), node.name)
  const hasDied = isStack && state === 'dead'
  const ended = hasDied ? await readProcessEnd(control) : null
  const isUnanswered = state === 'running' && !(await controlAnswers(control))
  const { sharedLives, ownReasons } = lab.summary()
  const [shared, ownProcess] = [sharedLives.get(node.name), ownReasons.get(node.name)]
  const ofShared = shared !== undefined && state !== 'stopped' ? sharedProblem(lab, shared, ended) : null
  const failure = ofShared ?? (hasDied ? formatNodeExit(`${lab.name}/${node.name}`, ended) : null)
  const problem = failure ?? (isUnanswered ? unresponsiveNodeText(lab, node.name) : null)
  const machine = lab.topology.machines?.names[machineOf(lab.topology, node.name)]
  return {
    name: node.name,
    kind: node.kind,
    ...(machine !== undefined && { machine }),
    state,
    healthy: (state === 'up' || state === 'running') && problem === null,
    ...(problem !== null && { problem }),
    ...(isUnanswered && failure === null && { isSilent: true }),
    ...(ended !== null && { ended }),
    pid: lab.process(node.name)?.pid ?? null,
    ...(shared !== undefined && { sharesProcess: true }),
    ...(ownProcess !== undefined && { ownProcess }),
    namespace: namespaceName(lab.name, node.name),
    addresses: node.addresses.map(cidrAddress),
    ...(node.ports && { ports: publishedPorts(lab.directory, node) }),
    control: isStack ? control : null,
    log: lab.directory.log(node.name),
  }
}

/** This comes last, since a stack that lacks a program still answers all questions. */
const withPrograms = (directory: LabDirectory, nodes: readonly LabNodeStatus[]): LabNodeStatus[] =>
  nodes.map(node => {
    const problem = node.healthy ? programProblem(directory, node.name) : null
    return problem === null ? node : { ...node, healthy: false, problem }
  })

/** Whether a link exists yet. It may not while a changed file is being applied. */
const isCreated = (topology: Topology, link: LabLink, { pieces }: JournalSummary): boolean => {
  const { name, kind } = link
  if (!hasCable(link)) return true
  if (isRemotePair(topology, link)) return pieces.has(`port ${remoteDevice(topology, link)}`)
  if (kind === 'pair') return pieces.has(`pair ${name}`)
  const members = [...pieces.values()].filter(object => object.kind === 'port' && object.bridge === name)
  return members.length >= endsHere(topology, link).length
}

const shown = (impair: LabLink['impair']): LabLink['impair'] => impair && impairForDisplay(impair)

async function statusOf(
  topology: Topology,
  nodes: readonly LabNodeStatus[],
  state: FaultState,
  exists: (link: LabLink) => boolean,
): Promise<LabStatus> {
  const { name, mode } = topology
  const { cuts, partition } = state
  const live = await liveAddressesOf(nodes)
  const faults = {
    down: withStackedCuts(
      topology,
      cuts.map(({ link }) => link),
    ),
    partition,
  }
  const links = topology.links.flatMap((link, i): LabLinkStatus | [] => {
    if (topology.machines !== undefined && endsHere(topology, link).length === 0) return []
    const { impair, impairFrom = {} } = state.links[i]!
    const directions = Object.entries(impairFrom).map(([node, values]) => [node, shown(values)])
    return {
      name: link.name,
      kind: link.kind,
      ends: link.ends.map(end => `${end.node}:${end.interface}`),
      addresses: currentLinkAddresses(topology, link, live),
      state: isDown(link, faults) || !exists(link) ? 'down' : 'up',
      impair: shown(impair),
      ...(directions.length > 0 && { impairFrom: Object.fromEntries(directions) }),
    }
  })
  const differences = differencesOf(topology, state)
  return { name, mode, nodes: withAddresses(topology, nodes, live), links, partition, differences }
}

/** A link is down while its driver has failed at either end, and so is a link that has no other lower link left. */
export function withFailedDrivers(
  topology: Topology,
  links: readonly LabLinkStatus[],
  failures: readonly LabFailure[],
): LabLinkStatus[] {
  const stopped = failures.flatMap(({ kind, node, stream }) => (kind === 'driver' ? `${node}:${stream}` : []))
  const down = new Set<string>()
  // A file lists lower links before the link that uses them.
  return links.map(link => {
    const lower = lowerOf(topology.links.find(({ name }) => name === link.name)!)
    const hasNoLower = lower.length > 0 && lower.every(name => down.has(name))
    if (link.state === 'up' && !hasNoLower && !link.ends.some(end => stopped.includes(end))) return link
    down.add(link.name)
    return { ...link, state: 'down' }
  })
}

async function queryModuleFaults(
  directory: LabDirectory,
  topology: Topology,
  { nodes, links }: LabStatus,
): Promise<Partial<LabStatus>> {
  const responsive = nodes.filter(({ healthy, control }) => healthy && control !== null)
  const [queueFaults, wrong, failures] = await Promise.all([
    queryQueueFaults(directory, topology),
    queryWrongPackets(directory, topology),
    queryFailedModules(directory, responsive),
  ])
  return {
    links: withFailedDrivers(topology, links, failures),
    ...wrong,
    ...(queueFaults.length > 0 && { queueFaults }),
    ...withFailures(failures),
  }
}

/** Queries a running lab, and returns the state of its nodes, links and faults. */
export async function labStatus(lab: RunningLab): Promise<LabStatus> {
  const [summary, cable, router, gateway] = [
    lab.summary(),
    cableState(lab),
    routerState(lab),
    gatewayState(lab),
  ]
  const [cableProblem, nodes] = await Promise.all([
    unresponsiveCableText(lab),
    Promise.all(nodesHere(lab.topology).map(node => nodeStatus(lab, node))),
  ])
  const status = await statusOf(lab.topology, nodes, faultState(lab), link =>
    isCreated(lab.topology, link, summary),
  )
  const unhealthy = nodes.flatMap(({ name, healthy }) => (healthy ? [] : name))
  const machines = lab.topology.machines === undefined ? [] : [await machineStatus(lab)]
  const verdict = await queryLabVerdict(lab, cableProblem === null ? unhealthy : [...unhealthy, FABRIC])
  const ended = await helperEnds(lab, { cable, router, gateway })
  return {
    ...status,
    ...(await queryModuleFaults(lab.directory, lab.topology, status)),
    nodes: withPrograms(lab.directory, status.nodes),
    ...(await queryRouteDifferences(lab.directory, lab.topology, nodes, lab)),
    ...stateProblemOf(dirname(lab.directory.path)),
    verdict: uniteVerdicts([verdict, ...machines]),
    ...(machines.length > 0 && { machines }),
    ...(cable !== 'unused' && { cable }),
    ...(cableProblem !== null && { cableProblem }),
    ...(router !== 'unused' && { router }),
    ...(gateway !== 'unused' && { gateway }),
    ...(ended.length > 0 && { ended }),
  }
}

/** Builds the status of a single-process lab by querying its control sockets. */
export async function inprocStatus(directory: LabDirectory, topology: Topology): Promise<LabStatus> {
  const { owner } = readSummary(directory.journal)
  const { state } = await queryLab(directory, undefined, { answerMs: CONTROL_TIMEOUT_MS })
  const queries = topology.nodes.map(async (node): Promise<LabNodeStatus> => {
    const control = directory.socket(node.name)
    const { pause = [], ended = [] } = state.nodes
    const fault = ended.includes(node.name) ? 'stopped' : pause.includes(node.name) ? 'paused' : null
    const healthy = fault === null && (await controlAnswers(control))
    return {
      name: node.name,
      kind: node.kind === 'switch' ? 'switch' : 'stack',
      state: fault ?? (healthy ? 'running' : 'dead'),
      healthy,
      pid: owner?.pid ?? null,
      namespace: '-',
      addresses: node.addresses.map(cidrAddress),
      ...(node.ports && { ports: publishedPorts(directory, node) }),
      control,
      log: '',
    }
  })
  const status = await statusOf(topology, await Promise.all(queries), state, () => true)
  const verdict = await queryInprocVerdict(directory, CONTROL_TIMEOUT_MS)
  return {
    ...status,
    ...(await queryModuleFaults(directory, topology, status)),
    ...(await queryRouteDifferences(directory, topology, status.nodes)),
    ...stateProblemOf(dirname(directory.path)),
    nodes: withPrograms(directory, status.nodes),
    verdict,
  }
}

export function differenceLines({
  name,
  differences,
  cable,
  router,
  gateway,
  ended = [],
  routeDifferences = [],
}: LabStatus): string[] {
  const lines = differences.map(({ text }) => `  ${text}`)
  lines.push(...routeDifferences.flatMap(routeDifferenceLines).map(text => `  ${text}`))
  const exitText = (helper: LabHelper): string =>
    ended
      .filter(({ process }) => process === helper)
      .map(end => ` (${endText(end)}${end.machine === undefined ? '' : ` on ${end.machine}`})`)
      .join('')
  if (cable === 'dead') lines.push(`  the process that impairs its links has died${exitText('cable')}`)
  if (router === 'dead')
    lines.push(`  the process that routes around faults does not run${exitText('router')}`)
  if (gateway === 'dead') lines.push(`  the gateway of its uplink has died${exitText('gateway')}`)
  return lines.length === 0
    ? []
    : [`${name} differs from its file (undo: lab fault reset --lab ${name}):`, ...lines]
}

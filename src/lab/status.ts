/** The status of a lab's nodes and links. */
import { cidrAddress } from './file/addressing.ts'
import { IMPAIR_FAULT } from './file/impairments.ts'
import type { Partition } from './file/partition.ts'
import {
  type LabLink,
  type LabMode,
  type LabNode,
  type NodeKind,
  namespaceName,
  type Topology,
} from './file/topology.ts'
import { type JournalSummary, readJournal, summarize } from './journal.ts'
import { askLab } from './lab-client.ts'
import type { LabDirectory } from './lab-directory.ts'
import { controlAnswers } from './netns/health.ts'
import { hostProblem, hostState } from './netns/hosts/state.ts'
import { isDown, linkFaults, oneWaySender } from './netns/link-faults.ts'
import {
  askAddresses,
  type LiveAddresses,
  linkAddressesNow,
  nodeAddressesNow,
} from './netns/live-addresses.ts'
import { type ProcessState, processState } from './netns/node-faults.ts'
import type { RunningLab } from './running-lab.ts'

interface NodeStatus {
  readonly name: string
  readonly kind: NodeKind
  /** Process state. A kernel host is `up` in place of `running`, and `dead` if its start did not complete. */
  readonly state: ProcessState | 'up'
  /** Whether the control port answers. A paused node's does not. */
  readonly healthy: boolean
  /** Reason why a kernel host that is up is not healthy. */
  readonly problem?: string
  readonly pid: number | null
  readonly namespace: string
  readonly addresses: readonly string[]
  readonly control: string | null
  readonly log: string
}

interface LinkStatus {
  readonly name: string
  readonly kind: 'pair' | 'segment'
  readonly ends: readonly string[]
  /** Addresses of each end; none for a switch. */
  readonly addresses: readonly (readonly string[])[]
  readonly state: 'up' | 'down'
  readonly impair: unknown
}

export interface LabStatus {
  readonly name: string
  readonly mode: LabMode
  readonly nodes: readonly NodeStatus[]
  readonly links: readonly LinkStatus[]
  readonly partition: Partition | null
}

const endsOf = (
  topology: Topology,
  link: LabLink,
  live: LiveAddresses,
): Pick<LinkStatus, 'ends' | 'addresses'> => ({
  ends: link.ends.map(end => `${end.node}:${end.interface}`),
  addresses: linkAddressesNow(topology, link, live),
})

/** The current addresses of the nodes that answer. */
async function liveAddressesOf({ nodes }: Topology, statuses: readonly NodeStatus[]): Promise<LiveAddresses> {
  const found = await Promise.all(
    nodes.map(async ({ name }, i) => {
      const { control, healthy } = statuses[i]!
      const addresses = control !== null && healthy ? await askAddresses(control) : null
      return addresses === null ? [] : [[name, addresses] as const]
    }),
  )
  return new Map(found.flat())
}

const withAddresses = (
  topology: Topology,
  statuses: readonly NodeStatus[],
  live: LiveAddresses,
): NodeStatus[] =>
  statuses.map((status, i) => ({
    ...status,
    addresses: nodeAddressesNow(topology, topology.nodes[i]!, live),
  }))

async function nodeStatus(lab: RunningLab, node: LabNode): Promise<NodeStatus> {
  const isStack = node.kind !== 'linux'
  const control = lab.directory.socket(node.name)
  const state = isStack ? processState(lab, node.name) : hostState(lab.summary(), node.name)
  const problem = state === 'up' ? hostProblem(lab.directory, node.name) : null
  return {
    name: node.name,
    kind: node.kind,
    state,
    healthy: (state === 'up' && problem === null) || (state === 'running' && (await controlAnswers(control))),
    ...(problem !== null && { problem }),
    pid: lab.process(node.name)?.pid ?? null,
    namespace: namespaceName(lab.name, node.name),
    addresses: node.addresses.map(cidrAddress),
    control: isStack ? control : null,
    log: lab.directory.log(node.name),
  }
}

/** Whether a link exists yet. It may not while a changed file is being applied. */
const isMade = ({ name, kind, ends }: LabLink, { pieces }: JournalSummary): boolean => {
  if (kind === 'pair') return pieces.has(`pair ${name}`)
  const members = [...pieces.values()].filter(piece => piece.kind === 'port' && piece.bridge === name)
  return members.length >= ends.length
}

export async function labStatus(lab: RunningLab): Promise<LabStatus> {
  const summary = lab.summary()
  const faults = linkFaults(summary)
  const nodes = await Promise.all(lab.topology.nodes.map(node => nodeStatus(lab, node)))
  const live = await liveAddressesOf(lab.topology, nodes)
  const links = lab.topology.links.map(link => {
    const isCut = isDown(link, faults) || oneWaySender(summary, link) !== undefined
    const changed = summary.faults.get(`${IMPAIR_FAULT}${link.name}`)
    return {
      name: link.name,
      kind: link.kind,
      ...endsOf(lab.topology, link, live),
      state: isCut || !isMade(link, summary) ? ('down' as const) : ('up' as const),
      impair: changed === undefined ? link.impair : changed,
    }
  })
  return {
    name: lab.name,
    mode: 'netns',
    nodes: withAddresses(lab.topology, nodes, live),
    links,
    partition: faults.partition,
  }
}

/** Builds the status of a single-process lab by querying its control sockets. */
export async function inprocStatus(directory: LabDirectory, topology: Topology): Promise<LabStatus> {
  const { owner } = summarize(readJournal(directory.journal))
  const { impaired, down, partition } = await askLab(directory)
  const asked = topology.nodes.map(async (node): Promise<NodeStatus> => {
    const control = directory.socket(node.name)
    const healthy = await controlAnswers(control)
    return {
      name: node.name,
      kind: node.kind === 'switch' ? 'switch' : 'stack',
      state: healthy ? 'running' : 'dead',
      healthy,
      pid: owner?.pid ?? null,
      namespace: '-',
      addresses: node.addresses.map(cidrAddress),
      control,
      log: '',
    }
  })
  const nodes = await Promise.all(asked)
  const live = await liveAddressesOf(topology, nodes)
  const faults = { down: new Set(down), partition }
  const links = topology.links.map(link => ({
    name: link.name,
    kind: link.kind,
    ...endsOf(topology, link, live),
    state: isDown(link, faults) ? ('down' as const) : ('up' as const),
    impair: impaired[link.name] ?? null,
  }))
  const { name, mode } = topology
  return { name, mode, nodes: withAddresses(topology, nodes, live), links, partition }
}

export function isHealthy(status: LabStatus): boolean {
  return status.nodes.every(node => node.healthy)
}

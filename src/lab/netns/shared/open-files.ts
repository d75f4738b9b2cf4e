/** Refuses a lab whose shared processes would run out of descriptors, before anything is made or changed. */
import { readFileSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { isOwnUserNamespace, readText } from '../../../stack/host/privilege.ts'
import type { ProcessRecord } from '../../state/journal.ts'
import { isAlive } from '../../state/marks.ts'
import { nodesHere } from '../../topology/placement.ts'
import { type LabNode, linksOf, type Topology } from '../../topology/topology.ts'
import { configOf, type LabProcessContext } from '../node-process.ts'
import { sharedProcessesMax, sharesProcess } from './sharing.ts'

/** Descriptors of a node without links: its log, its control port, the device `self`, and those for its guard. */
const NODE_FILES = 11
/** Descriptors of a link: its TAP device, and the guard's claim to it. Its memory files are closed once they are mapped. */
const LINK_FILES = 3
/** Descriptors with which a service keeps its TCP port and its UDP port from the node's Linux programs. */
const SERVICE_FILES = 2
/** Descriptors that a node parks for its guard: its mailbox, its memory, `self` and two claims. */
const PARKED_FILES = 5
/** Descriptors that it parks for a link: the device and its claim. */
const PARKED_LINK_FILES = 2
/** Descriptors of a process itself, and of the requests that it is serving. */
const OWN_FILES = 64

/** Node raises the soft limit to the hard one as it starts. */
function openFilesMax(pid: number | 'self'): number {
  const [, limit] = /^Max open files +\S+ +(\d+)/m.exec(readFileSync(`/proc/${pid}/limits`, 'latin1')) ?? []
  return Number(limit ?? Number.POSITIVE_INFINITY)
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0)

/** @returns a function from the number of processes to the limit that each needs, whichever of these nodes it gets */
function requiredFileLimit(topology: Topology, nodes: readonly LabNode[]): (processes: number) => number {
  const links = nodes.map(({ name }) => linksOf(topology, name).length + Number(topology.uplink === name))
  const services = nodes.map(node => Object.keys(node.services).length)
  const held = nodes.map((_, i) => NODE_FILES + LINK_FILES * links[i]! + SERVICE_FILES * services[i]!)
  held.sort((a, b) => b - a)
  // Linux adds up the parked descriptors of all processes of a user, except for the machine's root.
  const inAll = isOwnUserNamespace(readText('/proc/self/uid_map'))
    ? PARKED_FILES * nodes.length + PARKED_LINK_FILES * sum(links)
    : nodes.length
  return processes => {
    const most = held.slice(0, Math.ceil(nodes.length / processes))
    // A node keeps ports only while half of the limit is free. `lab status` takes one more descriptor for each node.
    const spare = sum(services) > 0 ? OWN_FILES + sum(most) : most.length
    return OWN_FILES + Math.max(inAll, sum(most) + spare)
  }
}

/**
 * @param staying - shared processes that go on running, each with the limit that it had at its start
 * @throws StackError `ERR_HOST`
 */
export function checkOpenFiles(context: LabProcessContext, staying: readonly ProcessRecord[] = []): void {
  const { topology } = context
  const processes = sharedProcessesMax(topology)
  if (processes === 0) return
  const limits = staying.filter(isAlive).map(({ pid }) => openFilesMax(pid))
  const limit = Math.min(openFilesMax('self'), ...limits)
  const stacks = nodesHere(topology).filter(({ kind }) => kind !== 'linux')
  // To find the nodes that share takes time, and mostly the limit is far away.
  if (requiredFileLimit(topology, stacks)(processes) <= limit) return
  const sharing = stacks.filter(node =>
    sharesProcess(context.features, topology, node, configOf(context, node)),
  )
  const { length } = sharing
  const filesFor = requiredFileLimit(topology, sharing)
  const needed = filesFor(processes)
  if (length === 0 || needed <= limit) return
  const enough = sharing.map((_, i) => i + 1).find(count => filesFor(count) <= limit)
  const orMore = enough === undefined ? '' : `, or set "shareProcesses: ${enough}"`
  const restart = limits.some(one => one < needed) ? ' and start the lab again after "lab down"' : ''
  throw new StackError(
    'ERR_HOST',
    `with ${counted(length, 'node')} in ${counted(processes, 'shared process')}, a process needs ${needed} open files, but the limit is ${limit}`,
    { hint: `raise the limit of "ulimit -Hn"${restart}${orMore}` },
  )
}

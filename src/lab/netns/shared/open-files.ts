/** Refuses a lab whose shared processes would run out of descriptors, before anything is made or changed. */
import { readFileSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/counted.ts'
import { isOwnUserNamespace, readText } from '../../../stack/host/privilege.ts'
import type { ProcessRecord } from '../../state/journal.ts'
import { isAlive } from '../../state/marks.ts'
import { nodesHere } from '../../topology/placement.ts'
import { configOf, type LabPlace } from '../node-process.ts'
import { sharedProcessesMax, sharesProcess } from './sharing.ts'

/** Descriptors of a node with a TUN device: its log, its control port, the device, and those for its guard. */
const NODE_FILES = 13
/** Descriptors that such a node parks for its guard: its mailbox, its memory, the device, and three claims. */
const PARKED_FILES = 6
/** Descriptors of a process itself, and of the requests that it is serving. */
const OWN_FILES = 64

/** Node raises the soft limit to the hard one as it starts. */
function openFilesMax(pid: number | 'self'): number {
  const [, limit] = /^Max open files +\S+ +(\d+)/m.exec(readFileSync(`/proc/${pid}/limits`, 'latin1')) ?? []
  return Number(limit ?? Number.POSITIVE_INFINITY)
}

function filesFor(nodes: number, processes: number): number {
  // Linux adds up the parked descriptors of all processes of a user, except for the machine's root.
  const inAll = isOwnUserNamespace(readText('/proc/self/uid_map')) ? PARKED_FILES * nodes : nodes
  // `lab status` connects to all nodes at once, which takes one more descriptor for each, at both ends.
  return OWN_FILES + Math.max(inAll, (NODE_FILES + 1) * Math.ceil(nodes / processes))
}

/**
 * @param staying - shared processes that go on running, each with the limit that it had at its start
 * @throws StackError `ERR_HOST`
 */
export function checkOpenFiles(place: LabPlace, staying: readonly ProcessRecord[] = []): void {
  const { topology } = place
  const processes = sharedProcessesMax(topology)
  if (processes === 0) return
  const limits = staying.filter(isAlive).map(({ pid }) => openFilesMax(pid))
  const limit = Math.min(openFilesMax('self'), ...limits)
  const stacks = nodesHere(topology).filter(({ kind }) => kind !== 'linux')
  // To find the nodes that share takes time, and mostly the limit is far away.
  if (filesFor(stacks.length, processes) <= limit) return
  const { length } = stacks.filter(node => sharesProcess(topology, node, configOf(place, node)))
  const needed = filesFor(length, processes)
  if (length === 0 || needed <= limit) return
  const enough = Math.ceil(length / Math.floor((limit - OWN_FILES) / (NODE_FILES + 1)))
  const orMore = enough > 0 && filesFor(length, enough) <= limit ? `, or set "shareProcesses: ${enough}"` : ''
  const restart = limits.some(one => one < needed) ? ' and start the lab again after "lab down"' : ''
  throw new StackError(
    'ERR_HOST',
    `with ${counted(length, 'node')} in ${counted(processes, 'shared process')}, a process needs ${needed} open files, but the limit is ${limit}`,
    { hint: `raise the limit of "ulimit -Hn"${restart}${orMore}` },
  )
}

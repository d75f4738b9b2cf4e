/** Refuses a lab whose shared processes would run out of descriptors, before anything is made. */
import { readFileSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/counted.ts'
import { nodesHere } from '../../topology/placement.ts'
import { configOf, type LabPlace } from '../node-process.ts'
import { sharedProcessesMax, sharesProcess } from './sharing.ts'

/** Descriptors of a node with a TUN device: its log, its control port, the device, and those for its guard. */
const NODE_FILES = 13
/** Descriptors of a process itself, and of the requests that it is serving. */
const OWN_FILES = 64

/** Node raises the soft limit to the hard one as it starts. */
function openFilesMax(): number {
  const [, limit] = /^Max open files +\S+ +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1')) ?? []
  return Number(limit ?? Number.POSITIVE_INFINITY)
}

/** `lab status` connects to all nodes at once, which takes one more descriptor for each, at both ends. */
const filesFor = (nodes: number, processes: number): number =>
  OWN_FILES + Math.max(nodes, (NODE_FILES + 1) * Math.ceil(nodes / processes))

/** @throws StackError `ERR_HOST` */
export function checkOpenFiles(place: LabPlace): void {
  const { topology } = place
  const processes = sharedProcessesMax(topology)
  if (processes === 0) return
  const limit = openFilesMax()
  const stacks = nodesHere(topology).filter(({ kind }) => kind !== 'linux')
  // To find the nodes that share takes time, and mostly the limit is far away.
  if (filesFor(stacks.length, processes) <= limit) return
  const { length } = stacks.filter(node => sharesProcess(topology, node, configOf(place, node)))
  const needed = filesFor(length, processes)
  if (length === 0 || needed <= limit) return
  const enough = Math.ceil(length / Math.floor((limit - OWN_FILES) / (NODE_FILES + 1)))
  const orMore = enough > 0 && filesFor(length, enough) <= limit ? `, or set "shareProcesses: ${enough}"` : ''
  throw new StackError(
    'ERR_HOST',
    `with ${counted(length, 'node')} in ${counted(processes, 'shared process')}, a process needs ${needed} open files, but the limit is ${limit}`,
    { hint: `raise the limit of "ulimit -Hn"${orMore}` },
  )
}

/**
 * The guard process. It takes the mailboxes of dead nodes from its inbox, and answers on each node's devices until that
 * node is back. It exits with the last of them.
 */
import { returnDevice } from '../../stack/host/device-loan.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { DeadNode } from './dead-node.ts'
import { GuardPorts } from './guard-ports.ts'
import { receiveAll } from './mailbox.ts'
import { MEMORY_BYTES, readConnections, readPlan } from './plan.ts'

const INBOX_FD = 3
const TICK_MS = 1_000

const shim = loadShim()
const ports = new GuardPorts(shim)
const nodes = new Set<DeadNode>()

/** @returns false if there is nothing to answer on */
function adopt(memoryFd: number, descriptors: readonly number[]): boolean {
  const mapped = shim.memoryMap(memoryFd, MEMORY_BYTES)
  if (typeof mapped === 'number') return false
  const memory = new Uint8Array(mapped)
  const plan = readPlan(memory)
  for (const loan of plan?.otherLoans ?? []) returnDevice(shim, loan)
  // Descriptors are missing if the process died while this node was changing its links.
  if (plan === null || plan.links.length === 0 || descriptors.length <= plan.links.length) return false
  const node = new DeadNode(
    ports,
    { plan, connections: readConnections(memory), memoryFd, descriptors },
    () => {
      nodes.delete(node)
      if (nodes.size === 0) readInbox()
    },
  )
  nodes.add(node)
  return true
}

/** Takes on the nodes that have arrived, and exits if there is none to answer for. */
function readInbox(): void {
  for (const mailbox of receiveAll(shim, INBOX_FD)) {
    const descriptors = receiveAll(shim, mailbox)
    shim.fdClose(mailbox)
    if (descriptors.length > 0 && !adopt(descriptors[0]!, descriptors.slice(1)))
      for (const fd of descriptors) shim.fdClose(fd)
  }
  if (nodes.size === 0) process.exit(0)
}

// A process that lives on sends further nodes, until it dies too.
const inbox = ports.watch(INBOX_FD, isClosed => {
  if (isClosed) shim.pollStop(inbox)
  readInbox()
})
readInbox()
setInterval(() => {
  for (const node of nodes) node.tick()
}, TICK_MS)
process.on('SIGTERM', () => {
  for (const node of nodes) node.leave()
})

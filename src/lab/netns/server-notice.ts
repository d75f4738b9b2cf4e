/** Notices a server that a user starts beside a stack, where the node's own name does not reach it. */
import { addressText } from '../../stack/base/address/address-bytes.ts'
import { namespacePids } from '../../stack/host/namespace.ts'
import { type KernelListener, kernelListeners } from '../../stack/host/netlink/listeners.ts'
import { readText } from '../../stack/host/privilege.ts'
import { socketsOf } from '../../stack/host/process/inherited-descriptors.ts'
import { kernelAddresses, kernelName } from '../file/hosts.ts'
import { namespaceName } from '../topology/topology.ts'
import type { RunningLab } from './running-lab.ts'

/** The pause between two checks grows by a tenth each time, from the first to the second of these, in ms. */
const [PAUSE_MS, PAUSE_MAX_MS] = [50, 1_000]
/** Linux gives the UDP sockets of clients these ports. */
const [EPHEMERAL_FIRST, EPHEMERAL_LAST] = [32_768, 60_999]

/**
 * Calls `say` once if a program that this process starts from now on listens on the kernel's half of a node.
 * @returns the function that ends the watch. It checks once more, for a server that went into the background
 */
export function watchForServer(lab: RunningLab, node: string, say: (text: string) => void): () => void {
  const addresses = kernelAddresses(lab.topology, lab.node(node))
  if (addresses.length === 0) return () => {}
  const isServer = ({ protocol, address, port }: KernelListener): boolean =>
    (protocol === 'tcp' || port < EPHEMERAL_FIRST || port > EPHEMERAL_LAST) &&
    (address.every(byte => byte === 0) || addresses.includes(addressText(address)))
  const servers = (): KernelListener[] =>
    [...listeners(lab, node, 'tcp'), ...listeners(lab, node, 'udp')].filter(isServer)
  let known = new Set(servers().map(({ inode }) => inode))
  let isSaid = false
  const check = (): void => {
    if (isSaid) return
    const now = servers()
    const added = now.filter(({ inode }) => !known.has(inode))
    known = new Set(now.map(({ inode }) => inode))
    const own = added.length === 0 ? null : ownSockets(lab, node)
    const server = added.find(({ inode }) => own?.has(`socket:[${inode}]`))
    if (server === undefined) return
    isSaid = true
    say(
      `this server listens on the kernel beside the stack of ${node}: reach it at ${kernelName(lab.name, node)}:${server.port} ` +
        `(${addresses.join(', ')}), not at ${node}. Its packets do not pass the stack's modules`,
    )
  }
  let timer: NodeJS.Timeout
  const checkAfter = (ms: number): void => {
    timer = setTimeout(() => {
      check()
      if (!isSaid) checkAfter(Math.min(ms * 1.1, PAUSE_MAX_MS))
    }, ms)
  }
  checkAfter(PAUSE_MS)
  return () => {
    clearTimeout(timer)
    check()
  }
}

/** The program runs on without a notice if the namespace has gone, or the kernel does not list this protocol. */
function listeners(lab: RunningLab, node: string, protocol: 'tcp' | 'udp'): KernelListener[] {
  try {
    return kernelListeners(lab.site.shim, lab.namespacePath(node), protocol)
  } catch {
    return []
  }
}

/** @returns 0 for a process that has ended, or has no parent */
const parentOf = (pid: number): number =>
  Number(/^PPid:\s*(\d+)/m.exec(readText(`/proc/${pid}/status`))?.[1] ?? 0)

function lineOf(pid: number): number[] {
  const line: number[] = []
  for (let at = pid; at !== 0 && !line.includes(at); at = parentOf(at)) line.push(at)
  return line
}

/** The sockets of the node's processes that descend from this one, or were orphaned and now belong to an ancestor. */
function ownSockets(lab: RunningLab, node: string): Set<string> {
  const inside = namespacePids(namespaceName(lab.name, node), lab.site.directory)
  const ours = lineOf(process.pid)
  const isOwn = (pid: number): boolean => {
    const line = lineOf(pid)
    const starter = line.find(one => !inside.includes(one)) ?? 0
    return pid !== lab.process(node)?.pid && (line.includes(process.pid) || ours.includes(starter))
  }
  return new Set(inside.filter(isOwn).flatMap(pid => [...socketsOf(pid).keys()]))
}

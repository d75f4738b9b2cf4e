/**
 * How a starting node reclaims a device or an address from a dead node's guard. Each device or address has two abstract
 * Unix sockets in the device's network namespace. Only the node holds the first socket, which thus shows whether the
 * node is alive. The guard also holds the second socket, and gives the dead node up when a node connects to it.
 * Neither leaves a file behind.
 * The guard hands its devices over. If they were recreated instead, a reconnecting client would briefly find no route,
 * and many clients then give up.
 */
import { constants } from 'node:os'
import type { Shim } from '../../stack/host/shim.ts'
import { MEMORY_BYTES, type PlannedLink, readPlan } from './plan.ts'

/** Longest wait for a guard to give way, in ms. It needs a second at most, unless the machine is busy. */
const WAIT_MS = 10_000
const PAUSE_MS = 2

/** Work that yields whenever it has to wait for a guard. */
export type ClaimSteps<Result> = Generator<void, Result>

/** Does the work, and blocks the thread during its pauses. */
export function waitBlocking(work: ClaimSteps<void>): void {
  for (const _ of work) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS)
}

/** Does the work, and lets the other nodes of the process run during its pauses. @param check - throws to give up */
export async function waitAsync(work: ClaimSteps<void>, check: () => void): Promise<void> {
  for (const _ of work) {
    await new Promise(resolve => setTimeout(resolve, PAUSE_MS))
    check()
  }
}

/** Takes over the descriptor of a dead node's device. */
type AdoptFd = (link: PlannedLink, fd: number) => void

export interface GuardClaim {
  /** The listening socket that the guard inherits. */
  readonly listener: number
  release(): void
}

/**
 * Asks the guard that holds `name` to give way, and waits until it has.
 * @returns null if a live node holds the name or it is otherwise unavailable; opening the device reports those errors
 */
export function* claim(
  shim: Shim,
  namespace: string,
  name: string,
  adoptFd: AdoptFd,
): ClaimSteps<GuardClaim | null> {
  const liveness = shim.abstractListen(namespace, `putnext/node/${name}`)
  if (liveness < 0) return null
  let listener = -1
  try {
    listener = yield* takeFromGuard(shim, namespace, `putnext/guard/${name}`, adoptFd)
  } finally {
    if (listener < 0) shim.fdClose(liveness)
  }
  if (listener < 0) return null
  const release = (): void => {
    shim.fdClose(listener)
    shim.fdClose(liveness)
  }
  return { listener, release }
}

/** @returns the socket, or -errno */
function* takeFromGuard(shim: Shim, namespace: string, name: string, adoptFd: AdoptFd): ClaimSteps<number> {
  const taken = -constants.errno.EADDRINUSE
  let fd = shim.abstractListen(namespace, name)
  if (fd !== taken) return fd
  const request = shim.abstractConnect(namespace, name)
  try {
    for (const end = shim.now() + WAIT_MS * 1_000; fd === taken && shim.now() < end;) {
      yield
      fd = shim.abstractListen(namespace, name)
    }
    if (request >= 0) receiveDevices(shim, request, adoptFd)
    return fd
  } finally {
    if (request >= 0) shim.fdClose(request)
  }
}

function receiveDevices(shim: Shim, request: number, adoptFd: AdoptFd): void {
  // Check the peer's user, because any user can listen on an abstract name.
  const peer = new Int32Array(2)
  if (shim.unixPeer(request, peer) < 0 || peer[1] !== process.geteuid!()) return
  const memory = shim.receiveDescriptor(request)
  if (memory < 0) return
  const mapped = shim.memoryMap(memory, MEMORY_BYTES)
  shim.fdClose(memory)
  if (typeof mapped === 'number') return
  for (const link of readPlan(new Uint8Array(mapped))?.links ?? []) {
    const fd = shim.receiveDescriptor(request)
    if (fd >= 0) adoptFd(link, fd)
  }
}

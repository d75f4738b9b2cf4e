/** An incarnation's stack, as sockets see it. Their events run in the incarnation, and they close when it ends. */
import { AsyncResource } from 'node:async_hooks'
import dns from 'node:dns'
import type { LookupFunction } from 'node:net'
import type { Node } from '../../../node/node.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { HostedProgram, ProgramHandle, SocketHost } from '../../../stack/socket/host.ts'
import { outsideCallbacks } from '../../../stack/socket/outside-callbacks.ts'
import {
  currentIncarnation,
  outsideIncarnations,
  type ProgramIncarnation,
  perIncarnation,
} from '../incarnation.ts'
import { behaveAsLinux, receiveBufferOf, receiveBytesFor } from './as-linux.ts'

/** Fails the test, even if the program catches the error. Test runners print only its message. */
export function refuseNetwork(incarnation: ProgramIncarnation, message: string, hint: string): never {
  const error = new StackError('ERR_NOT_SUPPORTED', `${message}. ${hint}`)
  incarnation.fail(error)
  throw error
}

/** For each function that stands for `dns.lookup` in runs, its form for sockets, which takes no `workTime`. */
export const socketLookups = new WeakMap<object, (incarnation: ProgramIncarnation) => LookupFunction>()

export const socketHostOf = perIncarnation((incarnation): SocketHost => {
  const { node } = incarnation
  if (node === null)
    refuseNetwork(incarnation, 'the body of a test has no network', 'Call this in host.run().')
  behaveAsLinux(node, incarnation.owner.site)
  return {
    runtime: node.runtime,
    keepalive: node.keepalive,
    get hosts() {
      return node.hosts
    },
    // As in Node, sockets call `dns.lookup`, with the host's order of results, or the program's replacement of it.
    get lookup() {
      return (
        currentIncarnation() &&
        (socketLookups.get(dns.lookup)?.(incarnation) ?? (dns.lookup as LookupFunction))
      )
    },
    findName: async (name, family) => {
      const found = await outsideIncarnations(() => node.findName(name, family))
      return new Promise(resolve => incarnation.guard(() => resolve(found)))
    },
    program: programOf(incarnation, node),
  }
})

function programOf(incarnation: ProgramIncarnation, node: Node): HostedProgram {
  const { scheduler, ends } = node.runtime
  const open = new Set<ProgramHandle>()
  const closeAll = (): void => open.forEach(handle => void handle.close())
  incarnation.waits.push(() => [...open].flatMap(handle => handle.waitsFor() ?? []))
  // At the node's end its links are gone, so closing only frees buffers.
  incarnation.onEnd(how => (how === 'power-off' ? ends.add(closeAll) : outsideIncarnations(closeAll)))

  const deliver = (event: () => void): void => {
    // The stack outlives a crash, and would wait for the event.
    if (incarnation.isDead) scheduler.eventDue()
    else if (incarnation.machine.isPaused) incarnation.machine.nextTurn(deliver, event)
    else incarnation.guard(event)
  }
  const bind: HostedProgram['bind'] = callback => {
    const scope = new AsyncResource('UDPWRAP')
    return (...args) =>
      incarnation.isDead || scope.runInAsyncScope(() => setImmediate(() => callback(...args)))
  }
  return {
    handles: {
      // Ticks that were queued before the end still run, and may open sockets.
      add: handle => (incarnation.isDead ? queueMicrotask(() => handle.close()) : open.add(handle)),
      delete: handle => open.delete(handle),
    },
    run: work => incarnation.run(work),
    later: event => outsideIncarnations(() => setImmediate(deliver, event)),
    outside: event =>
      outsideIncarnations(() => outsideCallbacks(() => outsideIncarnations(() => deliver(event)))),
    bind,
    buffer: receiveBufferOf(node, incarnation.name, bind),
    receiveBytesFor,
  }
}

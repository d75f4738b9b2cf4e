/** A life's stack, as sockets see it. Their events run in the life, and they close when it ends. */
import { AsyncResource } from 'node:async_hooks'
import dns from 'node:dns'
import type { LookupFunction } from 'node:net'
import type { Node } from '../../../node/node.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { HostedProgram, ProgramHandle, SocketHost } from '../../../stack/socket/host.ts'
import { outsideCallbacks } from '../../../stack/socket/outside-callbacks.ts'
import { currentLife, type Life, outsideLives, perLife } from '../life.ts'
import { behaveAsLinux, receiveBufferOf, receiveBytesFor } from './as-linux.ts'

/** Fails the test, even if the program catches the error. Test runners print only its message. */
export function refuseNetwork(life: Life, message: string, hint: string): never {
  const error = new StackError('ERR_NOT_SUPPORTED', `${message}. ${hint}`)
  life.fail(error)
  throw error
}

/** For each function that stands for `dns.lookup` in runs, its form for sockets, which takes no `workTime`. */
export const socketLookups = new WeakMap<object, (life: Life) => LookupFunction>()

export const socketHostOf = perLife((life): SocketHost => {
  const { node } = life
  if (node === null) refuseNetwork(life, 'the body of a test has no network', 'Call this in host.run().')
  behaveAsLinux(node, life.owner.site)
  return {
    runtime: node.runtime,
    keepalive: node.keepalive,
    get hosts() {
      return node.hosts
    },
    // As in Node, sockets call `dns.lookup`, with the host's order of results, or the program's replacement of it.
    get lookup() {
      return currentLife() && (socketLookups.get(dns.lookup)?.(life) ?? (dns.lookup as LookupFunction))
    },
    findName: async (name, family) => {
      const found = await outsideLives(() => node.findName(name, family))
      return new Promise(resolve => life.guard(() => resolve(found)))
    },
    program: programOf(life, node),
  }
})

function programOf(life: Life, node: Node): HostedProgram {
  const { scheduler, ends } = node.runtime
  const open = new Set<ProgramHandle>()
  const closeAll = (): void => open.forEach(handle => void handle.close())
  life.waits.push(() => [...open].flatMap(handle => handle.waitsFor() ?? []))
  // At the node's end its links are gone, so closing only frees buffers.
  life.onEnd(how => (how === 'power-off' ? ends.add(closeAll) : outsideLives(closeAll)))

  const deliver = (event: () => void): void => {
    // The stack outlives a crash, and would wait for the event.
    if (life.isDead) scheduler.eventDue()
    else if (life.machine.isPaused) life.machine.nextTurn(deliver, event)
    else life.guard(event)
  }
  const bind: HostedProgram['bind'] = callback => {
    const scope = new AsyncResource('UDPWRAP')
    return (...args) => life.isDead || scope.runInAsyncScope(() => setImmediate(() => callback(...args)))
  }
  return {
    handles: {
      // Ticks that were queued before the end still run, and may open sockets.
      add: handle => (life.isDead ? queueMicrotask(() => handle.close()) : open.add(handle)),
      delete: handle => open.delete(handle),
    },
    run: work => life.run(work),
    later: event => outsideLives(() => setImmediate(deliver, event)),
    outside: event => outsideLives(() => outsideCallbacks(() => outsideLives(() => deliver(event)))),
    bind,
    buffer: receiveBufferOf(node, life.name, bind),
    receiveBytesFor,
  }
}

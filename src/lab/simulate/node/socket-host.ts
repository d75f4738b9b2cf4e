/** A life's stack, as sockets see it. Their events run in the life, and they close when it ends. */
import { AsyncResource } from 'node:async_hooks'
import dns from 'node:dns'
import type { LookupFunction } from 'node:net'
import { StackError } from '../../../stack/base/errors.ts'
import type { InetStack } from '../../../stack/inet/stack.ts'
import type { HostedProgram, ProgramHandle, SocketHost } from '../../../stack/socket/host.ts'
import { outsideCallbacks } from '../../../stack/socket/outside-callbacks.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { currentLife, type Life, outsideLives, perLife } from '../life.ts'

/** Fails the test, even if the program catches the error. Test runners print only its message. */
export function refuseNetwork(life: Life, message: string, hint: string): never {
  const error = new StackError('ERR_NOT_SUPPORTED', `${message}. ${hint}`)
  life.fail(error)
  throw error
}

/** The functions that stand for Node's `dns.lookup` in runs. */
export const simulatedLookups = new WeakSet<object>()

export const socketHostOf = perLife((life): SocketHost => {
  const { node } = life
  if (node === null) refuseNetwork(life, 'the body of a test has no network', 'Call this in host.run().')
  // Putnext's own TCP delivers the output first. That would hide a program's truncated responses.
  const { stack } = node.network as { stack?: InetStack }
  if (stack) stack.cores.transport.tcp.resetsAtOnce = true
  return {
    runtime: node.runtime,
    keepalive: node.keepalive,
    get hosts() {
      return node.hosts
    },
    // As in Node, sockets use a program's replacement of `dns.lookup`.
    get lookup() {
      return currentLife() && !simulatedLookups.has(dns.lookup) ? (dns.lookup as LookupFunction) : undefined
    },
    findName: async (name, family) => {
      const found = await outsideLives(() => node.findName(name, family))
      return new Promise(resolve => life.guard(() => resolve(found)))
    },
    program: programOf(life, node.runtime),
  }
})

function programOf(life: Life, { scheduler, ends }: Runtime): HostedProgram {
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
  return {
    handles: {
      // Ticks that were queued before the end still run, and may open sockets.
      add: handle => (life.isDead ? queueMicrotask(() => handle.close()) : open.add(handle)),
      delete: handle => open.delete(handle),
    },
    run: work => life.run(work),
    later: event => outsideLives(() => setImmediate(deliver, event)),
    outside: event => outsideLives(() => outsideCallbacks(() => outsideLives(() => deliver(event)))),
    bind(callback) {
      const scope = new AsyncResource('UDPWRAP')
      return (...args) => life.isDead || scope.runInAsyncScope(() => setImmediate(() => callback(...args)))
    },
  }
}

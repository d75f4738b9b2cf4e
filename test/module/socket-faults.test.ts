/** What a module's mistake does to a connection, a listener and a datagram socket, and what the status says then. */
import { describe, expect, it, onTestFinished } from 'vitest'
import { replaceInstances } from '../../src/node/modules/reload.ts'
import { attributeErrors, blameModules } from '../../src/node/modules/stray-faults.ts'
import { dismissOn, failedModulesOf } from '../../src/node/plumbing/failed-modules.ts'
import * as s from '../../src/stack/checks/index.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'

type Put = (q: s.AnyQueue, mp: s.Mblk) => unknown
const HERE = { address: '127.0.0.1', port: 7 }

const plain = (more: Partial<s.AnyModule> = {}): s.AnyModule => ({
  name: 'mine',
  packets: 'none',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close() {},
  read: { put: s.putnext },
  write: { put: s.putnext },
  ...more,
})

/** A side that passes on everything but M_DATA at once. */
const onData = (put: Put): s.Side<unknown> => ({
  put: (q, mp) => (mp.type === s.M_DATA ? put(q, mp) : s.putnext(q, mp)),
})

function later(q: s.AnyQueue, work: () => void): void {
  const { runtime } = q.stream
  runtime.timers.arm(runtime.timer(q, work), s.after(runtime.clock.now(), s.milliseconds(1)))
}

function sendAll(q: s.AnyQueue): void {
  for (let mp = s.getq(q); mp !== null; mp = s.getq(q)) s.putnext(q, mp)
}

function network() {
  const test = makeTestRuntime()
  const { runtime } = test
  const stack = new InetStack(runtime)
  onTestFinished(() => {
    stack.close()
    for (const end of runtime.ends) end()
    test.finish()
  })
  const wait = (): void => test.advance(s.seconds(1))
  const failures = (): string[] =>
    runtime.failures.list().map(one => `${one.module} on ${one.stream}: ${one.reason}`)
  return { test, runtime, wait, failures }
}

function connections() {
  const net = network()
  const listener = TcpListener.open(net.runtime, { port: 7 })
  const errors = new Map<TcpConnection, string | undefined>()
  function connect(): [near: TcpConnection, far: TcpConnection] {
    const near = TcpConnection.connect(net.runtime, HERE)
    net.wait()
    const far = listener.accept()!
    for (const end of [near, far]) end.onClosed = (_, error) => errors.set(end, error?.code)
    return [near, far]
  }
  /** @returns all that an end can read, or its error */
  function received(end: TcpConnection): string {
    const into = Buffer.alloc(100)
    net.wait()
    const size = errors.get(end) === undefined ? end.fill(into, 0, into.length) : 0
    return errors.get(end) ?? into.toString('latin1', 0, size)
  }
  return { ...net, listener, connect, received }
}

describe('a change of a message after putnext', () => {
  it.each<[string, (mp: s.Mblk) => unknown]>([
    ['rptr', mp => (mp.rptr += 1)],
    ['rptr', mp => (mp.rptr = mp.wptr)],
    ['wptr', mp => (mp.wptr += 1)],
    ['cont', mp => (mp.cont = mp)],
    ['type', mp => (mp.type = s.M_PROTO)],
  ])('of %s fails the module, and resets its connection', (field, change) => {
    const { connect, received, failures } = connections()
    const [near, far] = connect()
    near.stream.push(plain({ write: onData((q, mp) => [s.putnext(q, mp), change(mp)]) }))
    near.write(Buffer.from('hello'))
    expect([received(near), received(far)]).toEqual(['ERR_MODULE_FAULT', 'ERR_CONN_RESET'])
    expect(failures()).toEqual([expect.stringContaining(`mine on tcp: mp.${field} was changed after`)])
  })

  it.each<[string, Put]>([
    ['another putnext', (q, mp) => s.putnext(q, mp)],
    ['a write at the head', (q, mp) => q.stream.putmsg(mp)],
  ])('is not suspected when TCP links the message to that of %s', (_, sendMore) => {
    const { connect, received, failures } = connections()
    const [near, far] = connect()
    let isFirst = true
    const twice: Put = (q, mp) => {
      const copy = isFirst ? s.dupmsg(mp) : null
      isFirst = false
      s.putnext(q, mp)
      if (copy !== null) sendMore(q, copy)
    }
    near.stream.push(plain({ write: onData(twice) }))
    near.write(Buffer.from('ab'))
    expect([received(far), failures()]).toEqual(['abab', []])
  })

  it.each([1, 5])('that takes %i bytes from TCP unseen resets that connection once, and no other', count => {
    const { test, connect, received, failures } = connections()
    const [[near, far], [other, itsPeer]] = [connect(), connect()]
    // TCP keeps a short write while the connection is corked.
    near.set({ cork: true })
    let kept!: s.Mblk
    near.stream.push(plain({ write: onData((q, mp) => s.putnext(q, (kept = mp))) }))
    for (const text of ['first', 'hello']) near.write(Buffer.from(text))
    kept.rptr += count
    near.set({ cork: false })
    other.write(Buffer.from('other'))
    test.advance(s.seconds(10))
    // The bytes before the gap have been sent.
    received(far)
    expect([near, far, itsPeer].map(received)).toEqual(['ERR_MODULE_FAULT', 'ERR_CONN_RESET', 'other'])
    expect(failures()).toEqual([expect.stringMatching(/^tcp on tcp: bytes are missing.*after putnext/)])
    expect(test.runtime.counters['module-faults']).toBe(1)
  })
})

describe.each(['read', 'write'] as const)('the end of a connection on the %s side', side => {
  function sendAndEnd(procedures: s.Side<unknown>) {
    const net = connections()
    const [near, far] = net.connect()
    ;(side === 'write' ? near : far).stream.push(plain({ [side]: procedures }))
    near.write(Buffer.from('hello'))
    near.shutdown()
    net.test.settle()
    return { ...net, far }
  }
  const ERROR = side === 'write' ? 'ERR_CONN_RESET' : 'ERR_MODULE_FAULT'

  it.each<[string, Put, string]>([
    ['on a queue without a service', s.putq, 'holds on a queue that has no "service"'],
    ['that waits for a timer', (q, mp) => later(q, () => s.putnext(q, mp)), 'holds. Keep M_PROTO'],
    ['that waits for a Promise', () => new Promise(() => {}), 'holds. Keep M_PROTO'],
  ])('does not overtake data %s', (_, put, text) => {
    const { far, received, failures } = sendAndEnd(onData(put))
    expect(received(far)).toBe(ERROR)
    expect(failures()).toEqual([expect.stringContaining(`would overtake 5 bytes that the module ${text}`)])
  })

  it('is not followed by data that the module has kept', () => {
    let send!: () => void
    const { failures } = sendAndEnd(onData((q, mp) => (send = () => s.putnext(q, mp))))
    expect(failures()).toEqual([])
    send()
    expect(failures()).toEqual([expect.stringContaining('this data comes after the end of the stream')])
  })

  it.each<[string, Put]>([
    ['a timer', (q, mp) => [s.putq(q, mp), later(q, () => sendAll(q))]],
    ['put', (q, mp) => (mp.type === s.M_DATA ? s.putq(q, mp) : [sendAll(q), s.putnext(q, mp)])],
  ])('follows data that %s takes off a queue without a service', (_, put) => {
    const { far, received, failures } = sendAndEnd({ put })
    expect([received(far), failures()]).toEqual(['hello', []])
  })
})

it('a module may queue data of its own behind the end, which TCP then drops', () => {
  const { connect, received, failures } = connections()
  const [near, far] = connect()
  const put: Put = (q, mp) => {
    s.putq(q, mp)
    s.putq(q, s.messageFrom(q.stream.runtime.arena, Buffer.from('.'), 0, 1, 'stack')!)
  }
  near.stream.push(plain({ write: { put, service: sendAll } }))
  near.write(Buffer.from('hello'))
  near.shutdown()
  expect([received(far), failures()]).toEqual(['hello.', []])
})

describe('an error after the last instance has closed is listed', () => {
  it('if a procedure has returned its Promise', async () => {
    const { connect, failures } = connections()
    const [near] = connect()
    const put: Put = async (q, mp) => {
      s.putnext(q, mp)
      await 0
      s.freemsg(mp)
    }
    near.stream.push(plain({ write: onData(put) }))
    near.write(Buffer.from('hello'))
    near.close()
    await new Promise(setImmediate)
    expect(failures()).toEqual([
      expect.stringMatching(/^mine on tcp: freemsg: the message has been passed on/),
    ])
  })

  it('if only the process hears of it, unless the module was reloaded since', () => {
    const { runtime, failures } = network()
    const module = plain()
    const error = Object.assign(new Error('late'), { stack: 'Error: late\n    at /mine.mjs:3:1' })
    const version = { url: 'file:///mine.mjs', real: '/mine.mjs', changedMs: 0, imports: new Map() }
    attributeErrors(runtime, { version, modules: [module], controls: [], queues: [] })
    blameModules(error, false)
    expect(failures()).toEqual(['mine on no-stream: late'])
    dismissOn(runtime, {})
    runtime.registry.register(plain())
    blameModules(error, false)
    expect(failures()).toEqual([])
  })
})

const bug = (): never => {
  throw new Error('a bug')
}

it.each(['remove', 'stop'] as const)('a listener whose module fails goes on, with onFault %s', onFault => {
  const { runtime, listener, wait, failures } = connections()
  const accepted: unknown[] = []
  listener.onConnection = () => {
    for (let one = listener.accept(); one !== null; one = listener.accept()) accepted.push(one)
  }
  listener.stream.push(plain({ onFault, read: { put: bug } }))
  for (const count of [1, 2]) {
    TcpConnection.connect(runtime, HERE)
    wait()
    expect(accepted).toHaveLength(count)
  }
  expect([failures(), listener.stream.modules]).toEqual([['mine on tcp: a bug'], []])
  dismissOn(runtime, {})
  expect(replaceInstances(runtime, [plain()])).toMatchObject([{ restored: 0 }])
})

describe.each(['echo', undefined])('a datagram socket with the name %s, whose module has failed,', name => {
  function failed(onFault?: s.FaultPolicy) {
    const net = network()
    const options = { bind: { port: 7 } }
    const socket = s.Stream.open(net.runtime, 'udp', { ...(name && { name }), options })
    const client = UdpEndpoint.open(net.runtime, { connect: HERE }, 'client')
    function isReached(): boolean {
      client.sendTo(null, null)
      net.wait()
      const mp = socket.getmsg()
      if (mp !== null) s.freemsg(mp)
      return mp !== null
    }
    socket.push(plain({ ...(onFault && { onFault }), read: { put: bug } }))
    client.sendTo(null, null)
    net.wait()
    return { ...net, socket, isReached }
  }

  it('lets nothing pass by default', () => {
    const { runtime, isReached } = failed()
    expect(failedModulesOf(runtime)).toMatchObject([{ isOpen: false, isStopped: true }])
    expect(isReached()).toBe(false)
  })

  it('is open without it, if it asks for that', () => {
    const { runtime, isReached } = failed('remove')
    expect([isReached(), failedModulesOf(runtime)]).toMatchObject([
      true,
      [{ isOpen: true, isStopped: false }],
    ])
  })

  it.each<[string, (runtime: s.Runtime) => unknown]>([
    ['reload', runtime => replaceInstances(runtime, [plain()])],
    ['dismissal', runtime => dismissOn(runtime, {})],
  ])('is stopped until a %s', (_, remedy) => {
    const { runtime, isReached } = failed()
    s.Stream.open(runtime, 'udp', { name: name ?? 'udp' }).close()
    expect([isReached(), failedModulesOf(runtime)]).toMatchObject([
      false,
      [{ isOpen: false, isStopped: true }],
    ])
    remedy(runtime)
    expect(isReached()).toBe(true)
  })

  it('rejects the request that the module has lost', async () => {
    const { socket } = failed('remove')
    socket.push(plain({ write: { put: bug } }))
    await expect(socket.ioctl('udp.name')).rejects.toMatchObject({ code: 'ERR_MODULE_FAULT' })
  })
})

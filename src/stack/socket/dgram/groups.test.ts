import { describe, expect, it } from 'vitest'
import {
  bound,
  close,
  runOnBoth,
  type Scenarios,
  thrown,
  turn,
} from '../../../../test/support/socket/compare.ts'
import { skipWithoutIpv6 } from '../../../../test/support/socket/family.ts'
import { makeTestHost } from '../../../../test/support/socket/host.ts'
import { createSocket } from './dgram.ts'

const LO = '127.0.0.1'
const GROUP = '239.255.7.1'

/** All on the loopback, where both have the same links. */
const scenarios: Scenarios = {
  'memberships: what is refused, and how': async (module, log) => {
    const socket = await bound(module, log, 'socket')
    const calls: (() => unknown)[] = [
      () => socket.addMembership(GROUP, LO),
      () => socket.addMembership(GROUP, LO),
      () => socket.addMembership(GROUP, '203.0.113.9'),
      () => socket.addMembership(GROUP, 'eth0'),
      () => socket.addMembership('10.0.0.1', LO),
      () => socket.addMembership('nonsense'),
      () => socket.addMembership('ff02::fb'),
      () => socket.dropMembership(GROUP, '203.0.113.9'),
      () => socket.addSourceSpecificMembership(LO, GROUP, LO),
      () => socket.addMembership(GROUP, LO),
      () => socket.dropMembership(GROUP, LO),
      () => socket.dropMembership(GROUP, LO),
      () => socket.addSourceSpecificMembership(LO, GROUP, LO),
      () => socket.addSourceSpecificMembership(LO, GROUP, LO),
      () => socket.dropSourceSpecificMembership('127.0.0.2', GROUP, LO),
      () => socket.dropSourceSpecificMembership(LO, GROUP, LO),
      () => socket.dropSourceSpecificMembership(LO, GROUP, LO),
      () => socket.addSourceSpecificMembership(LO, '10.0.0.1', LO),
      () => socket.addSourceSpecificMembership('nonsense', GROUP, LO),
      () => socket.addSourceSpecificMembership('::1', GROUP, LO),
    ]
    for (const call of calls) log(thrown(call))
    await close(socket)
  },

  'settings of what goes to groups': async (module, log) => {
    const socket = await bound(module, log, 'socket')
    for (const address of [LO, '0.0.0.0', '203.0.113.9', '::1', 'nonsense', '224.0.0.2'])
      log(thrown(() => socket.setMulticastInterface(address)))
    log(
      socket.setMulticastTTL(0),
      thrown(() => socket.setMulticastTTL(256)),
    )
    log(socket.setMulticastLoopback(true))
    await close(socket)
  },

  'IPv6 groups (needs ::1)': async (module, log) => {
    const socket = await bound(module, log, 'socket', 'udp6')
    const calls: (() => unknown)[] = [
      () => socket.addMembership('ff02::7:1', '::%lo'),
      () => socket.addMembership('ff02::7:1', '::%lo'),
      () => socket.addMembership('ff02::7:1', 'lo'),
      () => socket.addMembership('fe80::1'),
      () => socket.addMembership(GROUP, LO),
      () => socket.dropMembership('ff02::7:2', '::%lo'),
      () => socket.dropMembership('ff02::7:1', '::%lo'),
      () => socket.addSourceSpecificMembership('::1', 'ff32::7:1', '::%lo'),
      () => socket.dropSourceSpecificMembership('::1', 'ff32::7:1', '::%lo'),
      () => socket.dropSourceSpecificMembership('::1', 'ff32::7:1', '::%lo'),
      () => socket.setMulticastInterface('::%lo'),
    ]
    for (const call of calls) log(thrown(call))
    await close(socket)
  },

  'a socket that is not bound gets a port for its group, and no other': async (module, log) => {
    const socket = module.createSocket('udp4')
    log(thrown(() => socket.setMulticastTTL(2)))
    socket.addMembership(GROUP, LO)
    log(socket.address().address, socket.address().port > 0, socket.setMulticastTTL(2))
    const failed = new Promise(resolve => socket.once('error', resolve))
    socket.bind(0)
    log(((await failed) as Error).message)
    await close(socket)
  },

  'a datagram reaches all members, whoever sent it': async (module, log) => {
    const sockets = ['a', 'b'].map(name => {
      const socket = module.createSocket({ type: 'udp4', reuseAddr: true })
      return socket.on('message', (data, from) => log(name, String(data), from.address, from.size))
    })
    const [a, b] = sockets as [(typeof sockets)[0], (typeof sockets)[0]]
    await new Promise<void>(resolve => a.bind(0, GROUP, resolve))
    const { port } = a.address()
    await new Promise<void>(resolve => b.bind(port, resolve))
    for (const socket of sockets) socket.addMembership(GROUP, LO)
    b.setMulticastInterface(LO)
    b.send('one', port, GROUP)
    await turn()
    b.dropMembership(GROUP, LO)
    a.setMulticastInterface(LO)
    log(a.address().address)
    await close(a, b)
  },
}

describe('socket/dgram as node:dgram: multicast groups', () => {
  it.for(Object.entries(scenarios))('%s', async ([title, scenario], context) => {
    skipWithoutIpv6(context, title)
    const { theirs, ours, refs } = await runOnBoth(scenario)
    const sorted = (log: unknown[]): string[] => log.map(each => JSON.stringify(each)).sort()
    expect(sorted(ours)).toEqual(sorted(theirs))
    expect(theirs.length).toBeGreaterThan(0)
    expect(refs).toBe(0)
  })
})

describe('socket/dgram: multicast groups', () => {
  it('only members hear a group, from the sources that they named', async () => {
    const host = makeTestHost()
    const heard: string[] = []
    const open = async (name: string) => {
      const socket = createSocket(host, { type: 'udp4', reuseAddr: true })
      socket.on('message', data => heard.push(`${name} ${data}`))
      await new Promise<void>(resolve => socket.bind(7_000, resolve))
      return socket
    }
    const all = await open('all')
    const some = await open('some')
    const other = await open('other')
    const none = await open('none')
    all.addMembership(GROUP)
    some.addSourceSpecificMembership(LO, GROUP)
    other.addSourceSpecificMembership('127.0.0.9', GROUP)
    none.addMembership('239.255.7.2')
    none.send('x', 7_000, GROUP)
    await turn()
    expect(heard.sort()).toEqual(['all x', 'some x'])
    all.close()
    some.dropSourceSpecificMembership(LO, GROUP)
    none.send('y', 7_000, GROUP)
    await turn()
    expect(heard).toHaveLength(2)
    for (const socket of [some, other, none]) socket.close()
    await host.finish()
  })

  it('a socket is in 64 groups at most', async () => {
    const host = makeTestHost()
    const socket = createSocket(host, 'udp4')
    await new Promise<void>(resolve => socket.bind(0, resolve))
    for (let i = 0; i < 64; i++) socket.addMembership(`239.1.1.${i}`)
    expect(() => socket.addMembership('239.1.1.64')).toThrow(expect.objectContaining({ code: 'ENOBUFS' }))
    socket.dropMembership('239.1.1.0')
    socket.addMembership('239.1.1.64')
    socket.close()
    await host.finish()
  })
})

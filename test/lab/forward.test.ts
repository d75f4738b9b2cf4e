/** Unchanged clients of this process reach a lab's servers through `forward`, and meet the faults of its links. */
import { execFileSync, spawn } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type LabFileInput, type StartedLab, startLab } from '../../src/entry/lab.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { connect as connectOn } from '../../src/stack/socket/net/net.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const reason = missing('shim', 'namespaces', 'tun') || missingProgram('setpriv')
/** Not in any file of users. */
const OTHER_USER = ['--reuid', '41235', '--regid', '41235', '--clear-groups', '--']
const CHAIN = {
  nodes: { app: {}, near: { services: ['echo'] }, db: { services: ['echo'] } },
  links: ['near -- app', 'app -- db'],
} satisfies LabFileInput

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

/** A connection that notes all that happens to it. */
function open(port: number): { socket: Socket; seen: string[] } {
  const seen: string[] = []
  const socket = connect(port, '127.0.0.1')
  socket.on('data', data => seen.push(`${data}`)).on('end', () => seen.push('end'))
  socket.on('error', ({ code }: NodeJS.ErrnoException) => seen.push(code!))
  onTestFinished(() => void socket.destroy())
  return { socket, seen }
}

const echoed = async (port: number, text: string): Promise<string> =>
  (await connect(port, '127.0.0.1').end(text).toArray()).join('')

describe.skipIf(reason !== '').each([
  ['netns', 'stack'],
  ['netns', 'linux'],
  ['inproc', 'stack'],
] as const)(titleWithSkipReason('a forward in the mode %s, from a %s node', reason), (mode, kind) => {
  let lab: StartedLab
  /** Gives a packet that should be lost the time to arrive, whatever the machine's load. */
  const roundTrips = async (): Promise<void> => {
    for (let i = 0; i < 10; i++) await echoed(await lab.forward('app', 'near', 7), 'x')
  }
  beforeAll(async () => {
    lab = await startLab({ ...CHAIN, nodes: { ...CHAIN.nodes, app: { kind } } }, { mode })
  })
  afterEach(() => lab.fault('reset'))
  afterAll(() => lab.close())

  it('carries data and a half-close, also to an address of IPv6', async () => {
    const port = await lab.forward('app', 'db', 7)
    expect(await lab.forward('app', 'db', 7, { protocol: 'tcp' })).toBe(port)
    const large = 'x'.repeat(1 << 21)
    expect((await echoed(port, large)) === large).toBe(true)
    expect(await echoed(port, '')).toBe('')
    expect(await echoed(await lab.forward('app', lab.address('db', 6), 7), 'six')).toBe('six')
  })

  it.each(['partition db', 'impair app--db loss=100%', 'pause db'])('is silent during "%s"', async fault => {
    const port = await lab.forward('app', 'db', 7)
    const old = open(port)
    await once(
      old.socket.setNoDelay().on('connect', () => old.socket.write('a')),
      'data',
    )
    await lab.fault(fault)
    old.socket.write('b')
    await roundTrips()
    expect(old.seen).toEqual(['a'])
    await lab.fault('reset')
    await until(() => old.seen.length > 1)
    expect(old.seen).toEqual(['a', 'b'])
  })

  it('meets all faults that were given at the same time', async () => {
    const port = await lab.forward('app', 'db', 7)
    const harmless = ['impair app--db from=db delay=1ms', 'impair db:8 delay=1ms', 'impair db:9 delay=1ms']
    await Promise.all(['impair app--db from=app loss=100%', ...harmless].map(fault => lab.fault(fault)))
    const { socket, seen } = open(port)
    socket.write('a')
    await roundTrips()
    expect(seen).toEqual([])
    const { streams } = await (await lab.control('db')).plumbing()
    const modules = streams.flatMap(({ instances }) => instances.filter(({ module }) => module === 'impair'))
    // One for the link, and one for each direction of each port.
    expect(modules).toHaveLength(5)
  })

  it('reaches a partitioned node from the node itself', async () => {
    await lab.fault('partition db')
    expect(await echoed(await lab.forward('db', 'db', 7), 'inside')).toBe('inside')
  })

  it('resets a client that the server refuses', async () => {
    const { seen } = open(await lab.forward('app', 'db', 8))
    await until(() => seen.length > 0)
    expect(seen).toEqual(['ECONNRESET'])
  })

  it.each(['app', 'db'])('keeps its ports over a restart of %s, while they are in use', async node => {
    const port = await lab.forward('app', 'db', 7)
    const datagrams = await lab.forward('app', 'db', 7, { protocol: 'udp' })
    const client = createSocket('udp4')
    onTestFinished(() => void client.close())
    const answer = async (text: string): Promise<string> => {
      client.send(text, datagrams, '127.0.0.1')
      return `${(await once(client, 'message'))[0]}`
    }
    const { socket } = open(port)
    socket.write('a')
    await once(socket, 'data')
    expect(await answer('before')).toBe('before')
    await lab.fault(`restart ${node}`)
    expect(await echoed(port, 'again')).toBe('again')
    expect(await answer('after')).toBe('after')
  })

  it('carries the datagrams of each client, and loses them with the link', async () => {
    const port = await lab.forward('app', 'db', 7, { protocol: 'udp' })
    const seen: string[] = []
    const [one, other] = ['one', 'other'].map(name => {
      const socket = createSocket('udp4', data => seen.push(`${name} ${data}`))
      onTestFinished(() => void socket.close())
      return (text: string) => socket.send(text, port, '127.0.0.1')
    })
    one!('1')
    other!('2')
    await until(() => seen.length === 2)
    await lab.fault('impair app--db loss=100%')
    one!('lost')
    await roundTrips()
    await lab.fault('reset')
    one!('3')
    await until(() => seen.length === 3)
    expect(seen.sort()).toEqual(['one 1', 'one 3', 'other 2'])
  })

  it('serves no other user, even while this process blocks', async () => {
    const call = `require('net').connect(${await lab.forward('app', 'db', 7)}, '127.0.0.1')
      .on('error', ({ code }) => console.log(code)).on('data', data => { console.log(String(data)); process.exit() })
      .write('served')`
    const run = (...user: string[]): string =>
      execFileSync('setpriv', [...user, process.execPath, '-e', call], { encoding: 'utf8', cwd: '/' })
    expect(run()).toBe('served\n')
    expect(run(...OTHER_USER)).toMatch(/^(ECONNRESET|EPIPE)\n$/)
  })

  it("drops another user's datagrams", async () => {
    const port = await lab.forward('app', 'db', 7, { protocol: 'udp' })
    const capture = await lab.capture('db', { filter: 'udp dst port 7' })
    const send = `require('dgram').createSocket('udp4').send('stranger', ${port}, '127.0.0.1', () => console.log('sent'))`
    const stranger = spawn('setpriv', [...OTHER_USER, process.execPath, '-e', send], { cwd: '/' })
    onTestFinished(() => void stranger.kill())
    await once(stranger.stdout, 'data')
    const own = createSocket('udp4')
    own.send('own', port, '127.0.0.1')
    await once(own, 'message')
    own.close()
    const packets = await capture.stop()
    expect(packets.map(({ bytes }) => `${Buffer.from(bytes.subarray(-3))}`)).toEqual(['own'])
  })
})

describe.skipIf(reason !== '')(titleWithSkipReason('a forward', reason), () => {
  it('refuses what it cannot do', async () => {
    const near = { services: { store: { directory: 'data' } } }
    await using lab = await startLab(
      { ...CHAIN, nodes: { ...CHAIN.nodes, near } },
      { mode: 'sim', directory: state.path },
    )
    await expect(lab.forward('app', 'near', 7, { protocol: 'udp' })).rejects.toThrow('the store of near')
    await expect(lab.forward('app', 'db', 7)).rejects.toThrow('forward() needs real time')
    await expect(lab.forward('app', 'db', 0)).rejects.toThrow('0 is not a port')
    await expect(lab.forward('app', 'bd' as 'db', 7)).rejects.toThrow('has no node bd')
    await expect(lab.forward('app', 'db', 7, { protocol: 'sctp' as 'tcp' })).rejects.toThrow('protocol')
  })

  it('ends with its lab, after which a connect by name fails like any other', async () => {
    const lab = await startLab(CHAIN, { mode: 'inproc' })
    const [port, host] = [await lab.forward('app', 'db', 7), await lab.host('app')]
    await lab.close()
    await expect(echoed(port, 'x')).rejects.toMatchObject({ code: 'ECONNREFUSED' })
    await expect(once(connectOn(host, { host: 'db', port: 7 }), 'connect')).rejects.toThrow()
  })
})

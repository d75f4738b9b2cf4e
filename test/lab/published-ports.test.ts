/** A published port obeys the faults of its node and of that node's links, and may be a free one. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type StartedLab, startLab } from '../../src/entry/lab.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const reason = missing('shim', 'namespaces', 'tun')
const ports = ['0:7', '0:7/udp', '0:8']
const ECHO = `require('net').createServer({ allowHalfOpen: true }, one => one.on('error', () => {}).pipe(one)).listen(7)
  const udp = require('dgram').createSocket('udp4', (data, from) => udp.send(data, from.port, from.address))
  udp.bind(7, () => console.log('bound'))`

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

const echoed = async (port: number, text: string): Promise<string> =>
  (await connect(port, '127.0.0.1').end(text).toArray()).join('')

describe.skipIf(reason !== '').each([
  ['netns', 'stack'],
  ['netns', 'linux'],
  ['inproc', 'stack'],
] as const)(titleWithSkipReason('a published port in the mode %s, of a %s node', reason), (mode, kind) => {
  let lab: StartedLab
  /** Gives data that should be held the time to arrive, whatever the machine's load. */
  const roundTrips = async (): Promise<void> => {
    for (let i = 0; i < 10; i++) await echoed(lab.port('near', 7), 'x')
  }
  beforeAll(async () => {
    const near = { services: ['echo'], ports }
    const nodes = { near, app: { kind }, db: kind === 'stack' ? near : { kind, ports } }
    lab = await startLab({ nodes, links: ['near -- app', 'app -- db'] }, { mode, portOffset: 100 })
    if (kind === 'linux') await lab.spawn('db', [process.execPath, '-e', ECHO], { ready: 'bound' })
  })
  afterEach(() => lab.fault('reset'))
  afterAll(() => lab.close())

  it('carries data, a half-close and a refusal, and is in the status', async () => {
    const large = 'x'.repeat(1 << 22)
    expect((await echoed(lab.port('db', 7), large)) === large).toBe(true)
    await expect(once(connect(lab.port('db', 8), '127.0.0.1'), 'data')).rejects.toThrow('ECONNRESET')
    expect((await lab.status()).nodes[2]!.ports![0]).toMatchObject({ port: lab.port('db', 7), to: 7 })
    expect(() => lab.port('db', 9)).toThrow('db does not publish port 9')
  })

  it.each(['partition db', 'cut app--db', 'impair app--db loss=100%', 'cut db:7', 'pause db'])(
    'is silent during "%s"',
    async fault => {
      const seen: string[] = []
      const old = connect(lab.port('db', 7), '127.0.0.1').on('data', data => seen.push(`${data}`))
      onTestFinished(() => void old.destroy())
      old.write('a')
      await once(old, 'data')
      await lab.fault(fault)
      old.write('b')
      void echoed(lab.port('db', 7), 'c').then(text => seen.push(text))
      await roundTrips()
      expect(seen).toEqual(['a'])
      await lab.fault('reset')
      await until(() => seen.length === 3)
      expect(seen.sort()).toEqual(['a', 'b', 'c'])
    },
  )

  it('keeps its numbers over a restart, for TCP and UDP', async () => {
    const [tcp, udp] = [lab.port('db', 7), lab.port('db', '7/udp')]
    const socket = createSocket('udp4')
    onTestFinished(() => void socket.close())
    const ask = async (text: string): Promise<string> => {
      socket.send(text, udp, '127.0.0.1')
      return `${(await once(socket, 'message'))[0]}`
    }
    expect(await ask('first')).toBe('first')
    await lab.fault('restart db')
    expect([await echoed(tcp, 'again'), await ask('again')]).toEqual(['again', 'again'])
  })
})

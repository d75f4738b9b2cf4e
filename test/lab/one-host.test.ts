/** Linux programs on the stack nodes of a default lab: they are programs of their node, and of no second host. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { type LabFileInput, type LabProgram, type StartedLab, startLab } from '../../src/entry/lab.ts'
import { isPaused, recordOf } from '../../src/lab/state/marks.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_S, until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const reason = missing('shim', 'namespaces', 'tun') || missingProgram('curl', 'ping', 'ip')
const CHAIN = {
  nodes: { h: { kind: 'linux' }, a: {}, r: {}, b: { services: ['echo'] } },
  links: ['h -- a', 'a -- r', { endpoints: ['r', 'b'], mtu: 1_400, impair: { delay: '20ms' } }],
  expect: ['late'],
} satisfies LabFileInput
const LARGE_BYTES = 1 << 20
const SERVER = `require('http').createServer((q, s) =>
  s.end(q.url === '/large' ? 'x'.repeat(${LARGE_BYTES}) : q.socket.remoteAddress)).listen(80)`
const CLIENT = `require('net').connect(80, 'b', () => console.log('open'))
  .on('error', () => {}).on('close', () => console.log('closed')).resume()`
const UDP_SERVER = `const s = require('dgram').createSocket('udp4', (m, r) => s.send(m, r.port, r.address))
  s.bind(9999, () => console.log('bound'))`
const UDP_CLIENT = `const s = require('dgram').createSocket('udp4', m => { console.log(String(m)); s.close() })
  s.connect(9999, '10.76.0.10', () => s.send('hello'))`
/** Linux's own limit would let six errors pass, and then one a second. */
const UDP_KNOCKER = `const s = require('dgram').createSocket(process.argv[1])
  let count = 0
  s.on('error', ({ code }) => {
    if (++count < 30) return setTimeout(() => s.send('x'), 20)
    console.log(count, code)
    s.close()
  }).connect(9, 'b', () => s.send('x'))`

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

describe.skipIf(reason !== '').each([false, true])(
  titleWithSkipReason('a stack node, shared: %s', reason),
  shareProcesses => {
    let lab: StartedLab
    let server: LabProgram
    const signal = (): AbortSignal => AbortSignal.timeout(HANG_S * 1_000)
    const serve = async (): Promise<void> => {
      server = await lab.spawn('b', [process.execPath, '-e', SERVER])
      await server.waitForPort(80, { signal: signal() })
    }
    const curl = (from: string, seconds: number, ...words: string[]) =>
      lab.exec(from, ['curl', '-s', '--noproxy', '*', '-m', `${seconds}`, ...words], { reject: false })
    const get = async (from: string, ...words: string[]): Promise<string> =>
      (await curl(from, HANG_S, ...words)).stdout

    beforeAll(async () => {
      lab = await startLab({ ...CHAIN, shareProcesses })
      await serve()
    })
    afterAll(() => lab.close())

    it('shows its programs no device but lo and self', async () => {
      const { stdout } = await lab.exec('r', ['ip', '-j', 'link'])
      expect(JSON.parse(stdout).map(({ ifname }: { ifname: string }) => ifname)).toEqual(['lo', 'self'])
    })

    it('serves and calls under its own address, also over a narrow link', async () => {
      expect(await get('a', '-4', 'b')).toBe(`::ffff:${lab.address('a')}`)
      expect(await get('a', '-6', 'b')).toBe(lab.address('a', 6))
      for (const family of ['-4', '-6']) expect(await get('h', family, 'b/large')).toHaveLength(LARGE_BYTES)
    })

    it("calls a link's address from its link's, as its stack does, and answers UDP there", async () => {
      expect(await get('a', '10.76.0.10')).toBe('::ffff:10.76.0.5')
      expect(await get('a', '[fd76:3::2]')).toBe('fd76:2::1')
      await using echo = await lab.spawn('b', [process.execPath, '-e', UDP_SERVER])
      await echo.waitForOutput('bound', { signal: signal() })
      const { stdout } = await lab.exec('a', [process.execPath, '-e', UDP_CLIENT], { signal: signal() })
      expect(stdout.trim()).toBe('hello')
    })

    it.each(['udp4', 'udp6'])('reports a closed port as often as a stack alone does: %s', async type => {
      const { stdout } = await lab.exec('h', [process.execPath, '-e', UDP_KNOCKER, type], {
        signal: signal(),
      })
      expect(stdout.trim()).toBe('30 ECONNREFUSED')
    })

    it("refuses a program a port of the stack's", async () => {
      const { stderr } = await lab.exec(
        'b',
        [process.execPath, '-e', "require('net').createServer().listen(7)"],
        {
          reject: false,
        },
      )
      expect(stderr).toContain('EADDRINUSE')
    })

    it.each(['kill', 'pause', 'power-off', 'stop'])('forwards nothing after "%s"', async fault => {
      await lab.fault(`${fault} r`)
      const CURL_TIMED_OUT = 28
      expect((await curl('a', 0.5, 'b')).exitCode).toBe(CURL_TIMED_OUT)
      await lab.fault(`${fault === 'pause' ? 'continue' : 'start'} r`)
      expect(await get('a', '-6', 'b')).toBe(lab.address('a', 6))
    })

    it('freezes and resumes its programs', async () => {
      const record = recordOf(server.pid)!
      await lab.fault('pause b')
      await until(() => isPaused(record))
      await lab.fault('continue b')
      expect(await get('a', '-6', 'b')).toBe(lab.address('a', 6))
    })

    it('ends its programs when it is killed, and their peers learn of it across a delay', async () => {
      await using client = await lab.spawn('a', [process.execPath, '-e', CLIENT])
      await client.waitForOutput('open', { signal: signal() })
      await lab.fault('kill b')
      expect(await server.wait()).toMatchObject({ signal: 'SIGKILL' })
      await client.waitForOutput('closed', { signal: signal() })
      await lab.fault('start b')
      expect(await get('a', '-6', 'b')).toBe(lab.address('a', 6))
    })

    it('needs no ARP with a kernel host, and follows its new MAC address, also after a restart', async () => {
      const { stdout } = await lab.exec('h', ['ip', 'neigh', 'show', 'nud', 'permanent'])
      expect(stdout.trim().split('\n')).toHaveLength(2)
      await lab.exec('h', ['ip', 'link', 'set', 'eth0', 'address', '02:00:00:00:00:42'])
      expect(await get('h', '-4', 'b')).toBe(`::ffff:${lab.address('h')}`)
      await lab.fault('restart a')
      await lab.exec('a', ['ping', '-4', '-c', '1', '-W', `${HANG_S}`, 'h'])
    })
  },
)

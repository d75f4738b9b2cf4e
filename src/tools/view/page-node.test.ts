// @module-tag long
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { request } from 'node:http'
import { connect } from 'node:net'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { StackError } from '../../stack/base/errors.ts'
import { missing, skipFor, titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { Timeline } from '../timeline/timeline.ts'
import { openPage, type PageListenOptions } from './page-node.ts'
import type { LabControls } from './service/page-source.ts'

interface Reply {
  readonly status: number
  readonly headers: Record<string, unknown>
  readonly text: string
}

async function open(listenOptions: PageListenOptions = {}, given: Partial<LabControls> | null = {}) {
  const happened: string[] = []
  const controls = given && ({ happen: async what => void happened.push(what), ...given } as LabControls)
  const timeline = new Timeline({ name: 'lab', mode: 'sim', nodes: [], links: [] })
  const page = await openPage({ timeline, controls, origin: 'a test' }, listenOptions)
  onTestFinished(() => page.close())
  const { port, search } = new URL(page.url)
  const ask = (path: string, headers: Record<string, string> = {}, body?: string): Promise<Reply> =>
    new Promise((resolve, reject) => {
      const method = body === undefined ? 'GET' : 'POST'
      request({ host: '127.0.0.1', port, path, headers, method, agent: false }, async response => {
        const text = Buffer.concat(await response.toArray()).toString()
        resolve({ status: response.statusCode!, headers: response.headers, text })
      })
        .on('error', reject)
        .end(body)
    })
  return { ask, happened, port, search }
}

const notRoot = missing('root')
const KILL = '{"what":"kill n1"}'

/** A block of pcapng with four letters in it. The server passes on only whole blocks. */
const block = (text: string): Buffer => Buffer.from(`\x7f\0\0\0\x10\0\0\0${text}\x10\0\0\0`)

describe('the server of the page', () => {
  it('answers browsers of this machine, and acts for its own page', async () => {
    const { ask, happened, port } = await open()
    const lab = await ask('/api/lab')
    expect(JSON.parse(lab.text).outline.name).toBe('lab')
    expect(lab.headers['content-security-policy']).toContain("default-src 'self'")
    await ask('/api/happen', { origin: `http://127.0.0.1:${port}`, 'sec-fetch-site': 'same-origin' }, KILL)
    expect(happened).toEqual(['kill n1'])
  })

  it.each([
    { host: 'rebound.example' },
    { host: 'localhost.example' },
    { origin: 'http://other.example' },
    { origin: 'null' },
    { 'sec-fetch-site': 'same-site' },
  ])('refuses a request with %o', async headers => {
    const { ask, happened } = await open()
    expect((await ask('/api/happen', headers as Record<string, string>, KILL)).status).toBe(403)
    expect(happened).toEqual([])
  })

  describe.skipIf(notRoot !== '')(titleWithSkipReason('under sudo', notRoot), () => {
    function killAs(uid: number, host: string, port: string) {
      const text = `POST /api/happen HTTP/1.0\r\nhost: localhost\r\ncontent-length: ${KILL.length}\r\n\r\n${KILL}`
      const code = `process.setuid(${uid})
        const socket = net.connect(${port}, '${host}', () => socket.write(${JSON.stringify(text)}))
        socket.pipe(process.stdout)`
      return promisify(execFile)(process.execPath, ['-e', code])
    }

    // Java's sockets are IPv6 sockets, even for an IPv4 address.
    it.for(['127.0.0.1', '::ffff:127.0.0.1'])(
      'answers the user who typed sudo, and no other, at %s',
      async (host, context) => {
        if (host.includes(':')) skipFor(context, missing('ipv6'))
        vi.stubEnv('SUDO_UID', '61001')
        onTestFinished(() => void vi.unstubAllEnvs())
        const { happened, port } = await open()
        expect((await killAs(61_002, host, port)).stdout).toMatch(/403 Forbidden.*--ticket/s)
        expect(happened).toEqual([])
        await killAs(61_001, host, port)
        expect(happened).toEqual(['kill n1'])
      },
    )
  })

  it('with a ticket, answers only its bearers', async () => {
    const { ask, search } = await open({ needsTicket: true })
    for (const path of ['/', '/?ticket=guess', '/page.mjs', '/api/lab'])
      expect(await ask(path)).toMatchObject({ status: 403, text: expect.stringContaining('needs a ticket') })
    const { status, headers } = await ask(`/${search}`)
    expect([status, headers['location']]).toEqual([303, './'])
    const cookie = String(headers['set-cookie']).split(';')[0]!
    expect((await ask('/api/lab', { cookie: `other=1; ${cookie}`, host: 'teacher.example' })).status).toBe(
      200,
    )
    expect((await ask('/api/lab', { cookie: `${cookie}x` })).status).toBe(403)
  })

  it('refuses bad questions, and goes on', async () => {
    const { ask } = await open({}, null)
    expect((await ask('/api/rows?q={')).status).toBe(400)
    expect((await ask('/api/rows?q={"kinds":["none"]}')).status).toBe(400)
    expect((await ask('/../package.json')).status).toBe(404)
    expect((await ask('/api/happen', {}, ' '.repeat(20_000))).text).toContain('at most 16384')
    expect((await ask('/api/happen', {}, KILL)).text).toContain('nothing runs here')
    expect((await ask('/api/rows')).status).toBe(200)
  })

  it('passes on a capture, or the reason why there is none', async () => {
    const { ask } = await open(
      {},
      {
        async *capture({ stream }) {
          if (stream !== 'eth0') throw new StackError('ERR_NOT_FOUND', `there is no stream ${stream}`)
          yield* [block('head'), block('more')]
        },
      },
    )
    const at = (stream: string): string =>
      `/api/capture?q=${JSON.stringify({ node: 'n1', stream, module: 'head' })}`
    expect((await ask(at('eth0'))).text).toBe(`${block('head')}${block('more')}`)
    expect((await ask(at('eth9'))).status).toBe(404)
  })

  it('ends all captures of a client that goes, also those that wait for their turn', async () => {
    let running = 0
    const { port } = await open(
      {},
      {
        async *capture(_, signal) {
          running++
          yield block('head')
          if (!signal.aborted) await once(signal, 'abort')
          running--
        },
      },
    )
    const client = connect(Number(port), '127.0.0.1')
    const at = JSON.stringify({ node: 'n1', stream: 'eth0', module: 'head' })
    client.write(`GET /api/capture?q=${at} HTTP/1.1\r\nhost: localhost\r\n\r\n`.repeat(2))
    await once(client, 'data')
    expect(running).toBe(2)
    client.destroy()
    await until(() => running === 0)
  })

  it('gives each timeline an id, by which an open page notices another one', async () => {
    const idsOf = async ({ ask }: Awaited<ReturnType<typeof open>>): Promise<string[]> =>
      Promise.all(['lab', 'now'].map(async path => JSON.parse((await ask(`/api/${path}`)).text).timelineId))
    const [one, other] = [await idsOf(await open({}, null)), await idsOf(await open({}, null))]
    expect(one[0]).toBe(one[1])
    expect(other[1]).not.toBe(one[0])
  })

  it('says that a port is in use', async () => {
    const { port } = await open()
    await expect(open({ port: Number(port) })).rejects.toMatchObject({ code: 'ERR_ADDR_IN_USE' })
  })
})

// @module-tag long
/** What a server on another node sees of nc and curl: how their connections end, and what they make of odd answers. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type RunOptions, runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { FEATURES } from '../../../entry/features.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { ControlPort } from '../../../node/control/control.ts'
import { Wires } from '../../../node/links/wires.ts'
import { createServer, type Server, type Socket } from '../../../stack/socket/net/net.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { runCli } from '../program.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }

let directory: string
let nodes: Node[]
let port: ControlPort
let server: Server
/** What the server saw, each connection by itself: `end`, `close`, or the code of an error. */
let seen: string[][]

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-ends-'))
  const shared = { wires: new Wires(), arena: new Arena({ sizeBytes: 16 * 1024 * 1024 }), shim: null }
  const start = (name: string, address: string): Promise<Node> => {
    const links = [{ name: 'w0', driver: 'wire' as const, wire: 'w', addresses: [address] }]
    return Node.start(checkNodeConfig({ version: 1, name, links }), shared)
  }
  nodes = [await start('near', '10.0.0.1/24'), await start('far', '10.0.0.2/24')]
  port = await ControlPort.open(nodes[1]!, { path: join(directory, 'far.sock') })
  seen = []
})

afterEach(async () => {
  server.close()
  await port.close()
  for (const node of nodes) await node.close()
  rmSync(directory, { recursive: true })
})

async function serve(onData: (socket: Socket, data: string, connection: number) => void): Promise<void> {
  server = createServer(nodes[0]!, socket => {
    const events: string[] = []
    const connection = seen.push(events)
    socket.on('error', (error: NodeJS.ErrnoException) => events.push(error.code ?? error.message))
    socket.on('end', () => events.push('end'))
    socket.on('close', () => events.push('close'))
    socket.on('data', data => onData(socket, String(data), connection))
  })
  await new Promise<void>(resolve => server.listen(80, '10.0.0.1', () => resolve()))
}

const run = (line: string, options: RunOptions = {}): Promise<Said> =>
  runLine(PROGRAM, line.replace('FAR', port.path), options)

const page = (body: string, fields = ''): string =>
  `HTTP/1.1 200 OK\r\ncontent-length: ${body.length}\r\n${fields}\r\n${body}`

describe('cli/nc: the end of a connection', () => {
  it('-z and -w: the server sees an end, and no reset', async () => {
    await serve(() => {})
    expect((await run('nc -z FAR 10.0.0.1 80')).code).toBe(0)
    const host = {
      features: async () => FEATURES,
      stdin: new PassThrough(),
      stdout: new PassThrough().resume(),
      stderr: new PassThrough().resume(),
      env: {},
    }
    const words = ['nc', port.path, '10.0.0.1', '80', '-w', '200ms']
    expect(await runCli(PROGRAM, words, host, new AbortController().signal)).toBe(0)
    await until(() => seen.length === 2 && seen.every(events => events.includes('close')), 'both have ended')
    expect(seen).toEqual([
      ['end', 'close'],
      ['end', 'close'],
    ])
  })

  it('an interruption: what was sent has arrived, then the end', async () => {
    let received = ''
    await serve((_socket, data) => {
      received += data
    })
    const interrupt = new AbortController()
    const stdin = new PassThrough()
    const host = {
      features: async () => FEATURES,
      stdin,
      stdout: new PassThrough().resume(),
      stderr: new PassThrough().resume(),
      env: {},
    }
    const ended = runCli(PROGRAM, ['nc', port.path, '10.0.0.1', '80'], host, interrupt.signal)
    stdin.write('hello')
    await until(() => received === 'hello', 'it arrives')
    interrupt.abort(new DOMException('interrupted', 'AbortError'))
    await ended
    await until(() => seen[0]!.includes('close'), 'it ends')
    expect(seen).toEqual([['end', 'close']])
  })
})

describe('cli/curl: connections and answers', () => {
  it('the server sees an end, and no reset', async () => {
    await serve(socket => socket.write(page('page')))
    expect(await run('curl FAR http://10.0.0.1/')).toMatchObject({ code: 0, stdout: 'page' })
    await until(() => seen[0]!.includes('close'), 'it ends')
    expect(seen).toEqual([['end', 'close']])
  })

  it('RFC 9110 §15.2: answers of 1xx in front of the real one are passed over', async () => {
    await serve(socket =>
      socket.write(`HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nlink: x\r\n\r\n${page('page')}`),
    )
    expect(await run('curl FAR http://10.0.0.1/')).toMatchObject({ code: 0, stdout: 'page' })
  })

  it('RFC 9112 §9.3.1: a request on a kept connection that was closed goes out again on a new one', async () => {
    await serve((socket, data, connection) => {
      if (connection === 2) socket.end(page('page'))
      else if (data.startsWith('GET / '))
        socket.write('HTTP/1.1 302 Found\r\nlocation: /page\r\ncontent-length: 0\r\n\r\n')
      else socket.destroy()
    })
    expect(await run('curl FAR -L http://10.0.0.1/')).toMatchObject({ code: 0, stdout: 'page' })
    expect(seen).toHaveLength(2)
  })

  it('a POST does not go out twice: nobody knows whether the first was done', async () => {
    const asked: string[] = []
    await serve((socket, data) => {
      asked.push(data.split(' ', 2).join(' '))
      if (data.startsWith('POST / '))
        socket.write('HTTP/1.1 307 Temporary Redirect\r\nlocation: /page\r\ncontent-length: 0\r\n\r\n')
      else socket.destroy()
    })
    expect((await run('curl FAR -L -d x=1 http://10.0.0.1/')).code).toBe(1)
    expect(asked).toEqual(['POST /', 'POST /page'])
  })

  it.each([
    ['no length', 'HTTP/1.0 200 OK\r\n\r\nhalf', 1],
    ['a length that is not reached', 'HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nhalf', 1],
    ['a length that is reached', page('half'), 0],
  ])('RFC 9112 §8: a reset after an answer with %s', async (_, answer, code) => {
    let peer: Socket
    await serve(socket => {
      peer = socket
      socket.write(answer)
    })
    const stdout = new PassThrough().once('data', () => peer.resetAndDestroy())
    const host = {
      features: async () => FEATURES,
      stdin: new PassThrough(),
      stdout,
      stderr: new PassThrough(),
      env: {},
    }
    const words = ['curl', port.path, 'http://10.0.0.1/']
    expect(await runCli(PROGRAM, words, host, new AbortController().signal)).toBe(code)
    expect(String(host.stderr.read())).not.toContain('https')
  })

  it('a field that comes twice is shown twice', async () => {
    await serve(socket => socket.write(page('', 'set-cookie: a=1\r\nvia: x\r\nvia: y\r\n')))
    const { stdout } = await run('curl FAR -I http://10.0.0.1/')
    expect(stdout).toContain('set-cookie: a=1\nvia: x\nvia: y\n')
  })
})

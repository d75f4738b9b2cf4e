/** The number by which the profiler divides: the bytes at the programs' sockets, counted once. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'
import { NODE, profile, startCopies } from './command.ts'

/** A client, a proxy and its origin, on the sockets of `net`. */
const CHAIN = `const listen = (handle, at) => new Promise(done => net.createServer(handle).listen(at, function () { done(this.address()) }))
  const call = to => (to.port ? net.connect(to.port, '127.0.0.1') : net.connect(to))
  const origin = await listen(socket => socket.on('data', Buffer.from).on('end', process.exit), at[0])
  call(await listen(socket => socket.pipe(call(origin)), at[1])).end(Buffer.alloc(2e7))`
const ON_KERNEL = `import net from 'node:net'\nconst at = [0, 0]\n${CHAIN}`
const ON_UNIX = `import net from 'node:net'\nconst at = ['a', 'b']\n${CHAIN}`
const ON_ATTACHED = `import { attach } from 'putnext/ipc'
  import { netOn } from 'putnext/net'
  import { checkNodeConfig, Node } from 'putnext/node'
  await Node.start(checkNodeConfig({ version: 1, name: 'n1', ipc: { path: 'n1.port' } }))
  const net = netOn(await attach('n1.port')), at = [80, 81]\n${CHAIN}`

const payloadOf = async (text: string) =>
  (await profile(['--', NODE, 'main.mjs'], { 'main.mjs': text })).payload

describe.skipIf(profilerProblem() !== null)('the payload of a profile', () => {
  it("leaves out drivers' sockets: the kernel's, UDP, and TCP that is opened late", async () => {
    const program = readFileSync(new URL('programs/tunnelled.mjs', import.meta.url), 'utf8')
    const bytes = expect.closeTo(201_000, -3)
    expect(await payloadOf(program)).toMatchObject({
      source: 'putnext',
      sentBytes: bytes,
      receivedBytes: bytes,
    })
  })

  it.each([
    ['unix', ON_UNIX],
    ['putnext', ON_ATTACHED],
  ])('finds the two hops of a proxy on %s sockets', async (source, program) => {
    const twice = { bytes: 4e7, sentBytes: 4e7, receivedBytes: 4e7, bothEndsBytes: 4e7 }
    expect(await payloadOf(program)).toEqual({ source, ...twice, oneHopBytes: 2e7 })
  })

  it('warns of a limit that only holds because both hops count', async () => {
    const words = ['--limit', '0.99', '--', NODE, 'main.mjs']
    const { code, stderr } = await startCopies(words, { 'main.mjs': ON_KERNEL }).ended
    expect(stderr).toContain('(40.0 MB sent, 40.0 MB received)')
    expect(stderr).toContain('with --bytes 20000000, each byte')
    expect(stderr).toContain('as with a proxy, add --bytes 20000000')
    expect(code).toBe(0)
  })

  it('sees both ends of datagrams', async () => {
    const program = `import { createSocket } from 'node:dgram'
      const server = createSocket('udp4').on('message', () => process.exit())
      server.bind(0, () => createSocket('udp4').send(Buffer.alloc(1000), server.address().port, '127.0.0.1'))`
    expect(await payloadOf(program)).toMatchObject({ bytes: 1_000, bothEndsBytes: 1_000, oneHopBytes: 1_000 })
  })
})

/** The manual's SLIP driver on a pseudo-terminal, against the program slirp, which relays TCP to the kernel's sockets. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { until } from '../support/until.ts'

const reason = missingProgram('socat', 'slirp-fullbolt', 'stty')
/** Has every value of a byte: those that SLIP escapes, and those that a terminal would change. */
const DATA = Buffer.from(Array.from({ length: 200_000 }, (_, i) => (i * 7 + (i >> 8)) & 0xff))

it.skipIf(reason !== '')(
  titleWithSkipReason('SLIP: ping and TCP with slirp, then the line is lost', reason),
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-slip-'))
    const device = join(directory, 'line')
    const ends = [`PTY,link=${device},rawer`, 'EXEC:slirp-fullbolt,pty,echo=0,setsid,ctty,stderr']
    const socat = spawn('socat', ends, { env: { ...process.env, HOME: directory }, stdio: 'ignore' })
    const server = createServer(socket => socket.on('error', () => {}).pipe(socket)).listen(0, '127.0.0.1')
    onTestFinished(() => {
      socat.kill()
      server.close()
      rmSync(directory, { recursive: true, force: true })
    })
    await once(server, 'listening')
    await until(() => existsSync(device), 'the pseudo-terminal')
    const driver = { [`${PACKAGE_ROOT}docs/examples/modules/slip.ts`]: { device } }
    const links = [{ name: 'sl0', driver, addresses: ['10.0.2.15/24'] }]
    await using node = await Node.start(checkNodeConfig({ version: 1, name: 'n', links }))
    const counters = () =>
      node
        .plumbing()
        .find(({ name }) => name === 'sl0')!
        .instances.at(-1)!.counters

    // Until slirp has made its terminal raw, a packet's bytes could be taken for Ctrl-C. Its banner comes before that.
    const ping = { address: '10.0.2.2', sequence: 1, bytes: 56, timeoutMs: 500 }
    await until(async () => (await node.network.ping(ping)).kind === 'reply', 'an answer from slirp')
    const socket = netOn(node).connect((server.address() as AddressInfo).port, '10.0.2.2')
    const chunks: Buffer[] = []
    socket.on('data', chunk => chunks.push(chunk as Buffer)).write(DATA)
    await until(() => Buffer.concat(chunks).length >= DATA.length, 'the whole echo')
    expect(Buffer.concat(chunks).equals(DATA)).toBe(true)
    expect(counters()['tx-bytes']).toBeGreaterThan(DATA.length)
    socket.resetAndDestroy()

    socat.kill()
    await until(() => node.status().links[0]!.state === 'no carrier', 'the loss of the carrier')
    expect(node.failedModules()).toEqual([])
  },
)

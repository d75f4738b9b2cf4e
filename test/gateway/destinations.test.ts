/** A destination is the same for rules, faults, `connect` and the list, however a program finds it. */

import { execFileSync } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import https from 'node:https'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { type ConnectFunction, type GuestNetwork, startNetwork } from '../../src/entry/gateway.ts'
import type { Gateway } from '../../src/node/gateway/gateway.ts'
import { OutsideNameServer } from '../support/gateway/name-server.ts'
import { describeOutside, OTHER, RESOLVER, SERVER, SILENT } from '../support/gateway/outside.ts'
import { until } from '../support/until.ts'

const CLIENT = readFileSync(new URL('names-client.py', import.meta.url), 'utf8')
const REFUSED = 'ECONNREFUSED'

describeOutside('gateway: destinations', ['curl', 'python3'], outside => {
  const datagrams: string[] = []
  const tcp = createServer(socket =>
    socket
      .on('error', () => {})
      .resume()
      .end('real'),
  )
  const udp = createSocket('udp4', data => datagrams.push(String(data)))
  let network: GuestNetwork
  let connect: ConnectFunction
  let errors: string[]

  const useResolver = (text: string): void => writeFileSync('/etc/resolv.conf', text)
  async function expectSteps(on: GuestNetwork, steps: Record<string, string>): Promise<void> {
    const { stdout, stderr } = await on.run('python3', ['-c', CLIENT, ...Object.keys(steps)])
    expect(JSON.parse(stdout || '{}'), stderr).toEqual(steps)
  }
  const listed = (on: GuestNetwork): string[] => (on.node.gateway as Gateway).names.list.rules()

  beforeAll(async () => {
    const hosts = join(outside.folder, 'hosts')
    writeFileSync(hosts, `127.0.0.1 localhost app.test\n${OTHER.v4} shop.example Api.example\n`)
    execFileSync('mount', ['--bind', hosts, '/etc/hosts'])
    await Promise.all([once(tcp.listen(80), 'listening'), once(udp.bind(80), 'listening')])
    outside.dns.names.set('www.example', [SERVER.name])
    for (const name of ['cut.example', 'late.example', 'db.corp.test'])
      outside.dns.names.set(name, [SERVER.v4])
    network = await startNetwork({
      connect: flow => connect(flow),
      onError: ({ message }) => errors.push(message),
    })
  })
  beforeEach(() => {
    useResolver(`nameserver ${RESOLVER}\n`)
    ;(network.calls as unknown[]).length = 0
    connect = () => 'pass'
    errors = []
  })
  afterAll(async () => {
    tcp.close()
    udp.close()
    await network.close()
    expect((await network.node.close()).arenaWhole).toBe(true)
  })

  it('gives a second name of the hosts file its own mock, certificate and entries', async () => {
    const mock = https.createServer((_, response) => response.end('mock'))
    const listeners = mock.listenerCount('secureConnection')
    connect = ({ name, port }) => (name === 'api.example' && port === 443 ? mock : 'pass')
    expect((await network.run('curl', ['-qsS', 'https://api.example'])).stdout).toBe('mock')
    await expectSteps(network, { 'tcp shop.example 80': 'real', 'tcp api.example 80': 'real' })
    expect(network.calls).toMatchObject(
      ['api', 'shop', 'api'].map(one => ({ name: `${one}.example`, address: OTHER.v4 })),
    )
    await until(() => mock.listenerCount('secureConnection') === listeners)
    expect(listed(network)).toEqual(['api.example:443', 'api.example:80', 'shop.example:80'])
  })

  it('fails one attempt for one refusal or failed lookup, and does not list it', async () => {
    // The delay widens the time for a fallback on a busy machine. No packet has this port.
    network.impair('to=*:1 delay=30s')
    onTestFinished(() => network.impair())
    connect = ({ name }) => (name === 'ads.example' || network.calls.length === 0 ? 'refuse' : 'pass')
    await expectSteps(network, {
      'tcp server.example 80 6': REFUSED,
      'tcp server.example 80 4': REFUSED,
      'tcp server.example 80 6 # again': 'real',
      'tcp missing.example 80 4': REFUSED,
      'tcp missing.example 80 6': REFUSED,
      'tcp ads.example 80 4': REFUSED,
    })
    expect(network.calls.map(({ action }) => action)).toEqual(['refuse', 'pass', 'refuse', 'refuse'])
    expect(errors).toEqual(['the host cannot resolve missing.example'])
    expect(listed(network).filter(rule => !/^(api|shop)/.test(rule))).toEqual(['server.example:80'])
  })

  it('applies a fault to the real address or long name of a passed name, from the first packet on', async () => {
    useResolver(`nameserver ${RESOLVER}\nsearch corp.test\n`)
    onTestFinished(() => network.impair())
    const send = `import socket, sys
for name in sys.argv[1:]: socket.socket(type=socket.SOCK_DGRAM).sendto(name.encode(), (name, 80))`
    for (const [to, cut, free] of [
      [`${SERVER.v4}/32`, 'cut.example', OTHER.name],
      ['db.corp.test', 'db', 'late.example'],
    ] as const) {
      network.impair(`to=${to} partition=true`)
      await network.run('python3', ['-c', send, cut, free])
      await until(() => datagrams.includes(free) && network.calls.some(({ name }) => name === cut))
      await network.run('python3', ['-c', send, OTHER.v4])
      await until(() => datagrams.includes(OTHER.v4))
      expect(datagrams.splice(0)).toEqual([free, OTHER.v4])
    }
    expect(network.calls.filter(({ name }) => name === OTHER.name)).toHaveLength(1)
  })

  it("applies a fault to the program's own loopback under a name of the hosts file", async () => {
    network.impair('to=app.test:3000 partition=true')
    onTestFinished(() => network.impair())
    const call = `import socket
server = socket.create_server(('127.0.0.1', 3000))
try: socket.create_connection(('localhost', 3000), 0.2)
except OSError as error: print(error)`
    expect((await network.run('python3', ['-c', call])).stdout).toBe('timed out\n')
  })

  it('spares lookups when a fault names the loopback by a name of the hosts file', async () => {
    network.impair('to=app.test partition=true')
    onTestFinished(() => network.impair())
    await expectSteps(network, { 'tcp late.example 80 4': 'real' })
  })

  it("resolves with the host's options, and leaves musl no search list", async () => {
    const tcpOnly = new OutsideNameServer()
    await tcpOnly.listen(OTHER.v4, ['tcp'])
    onTestFinished(() => tcpOnly.close())
    tcpOnly.names.set('vc.example', [SERVER.v4])
    useResolver(`nameserver ${OTHER.v4}\noptions use-vc\n`)
    await expectSteps(network, { 'tcp vc.example 80 4': 'real' })
    useResolver(`nameserver ${SILENT.v4}\nnameserver ${RESOLVER}\noptions timeout:1 no-aaaa\n`)
    await expectSteps(network, { 'tcp www.example 80 6': 'real' })
    expect(outside.dns.asked.filter(name => name === 'www.example')).toHaveLength(1)
    expect((await network.run('cat', ['/etc/resolv.conf'])).stdout).toContain('search .\noptions ndots:0\n')
  })

  it("allows an allowed name's alias, and lists each name of the hosts file", async () => {
    const ruled = await startNetwork({ allow: ['www.example:80', 'api.example', 'shop.example'] })
    onTestFinished(() => ruled.close())
    await expectSteps(ruled, {
      'tcp server.example 80 4 # before': 'no name',
      'tcp www.example 80 4': 'real',
      'tcp server.example 80 6': 'real',
      'tcp server.example 81 6': REFUSED,
      'tcp api.example 80': 'real',
    })
    expect(listed(ruled)).toEqual(
      expect.arrayContaining(['api.example:80', 'shop.example:80', 'www.example:80']),
    )
  })
})

/** Names and rules of `putnext exec`, as the C library's resolver and dig meet them. */

import { execFileSync } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { OutsideNameServer } from '../support/gateway/name-server.ts'
import { DEAD, describeOutside, OTHER, PRIVATE, RESOLVER, SERVER } from '../support/gateway/outside.ts'

const CLIENT = readFileSync(new URL('names-client.py', import.meta.url), 'utf8')
const REFUSED = 'ECONNREFUSED'
const MANY = Array.from({ length: 50 }, (_, i) => `198.51.100.${100 + i}`)
/** A question for an A record, in hexadecimal. */
const question = (name: string): string =>
  Buffer.from([
    ...`${name}.`.split('.').flatMap(label => [label.length, ...Buffer.from(label)]),
    0,
    1,
    0,
    1,
  ]).toString('hex')

describeOutside('gateway: names and rules', ['python3', 'dig'], outside => {
  const second = new OutsideNameServer()
  const servers: { close(): unknown }[] = [second]
  /** Addresses and ports at which a connection or a datagram arrived. */
  const arrived: string[] = []
  /** Queries that passed the tap in front of the name server, as text. */
  const tapped: string[] = []
  let onArrival = (): void => {}

  async function listen(address: string, port: number): Promise<void> {
    const arrive = (): string => {
      arrived.push(`${address} ${port}`)
      onArrival()
      return address
    }
    const tcp = createServer(socket =>
      socket
        .on('error', () => {})
        .resume()
        .end(arrive()),
    )
    const udp = createSocket(address.includes(':') ? 'udp6' : 'udp4', (_, from) =>
      udp.send(arrive(), from.port, from.address),
    )
    servers.push(tcp, udp)
    await Promise.all([
      once(tcp.listen(port, address), 'listening'),
      once(udp.bind(port, address), 'listening'),
    ])
  }

  async function tap(address: string): Promise<void> {
    const socket = createSocket('udp4', (query, from) => {
      tapped.push(query.toString('latin1'))
      const onward = createSocket('udp4', answer => socket.send(answer, from.port, from.address))
      servers.push(onward)
      onward.send(query, 53, RESOLVER)
    })
    servers.push(socket)
    await once(socket.bind(53, address), 'listening')
  }

  const useServer = (address: string): void =>
    writeFileSync('/etc/resolv.conf', `nameserver ${address}\nsearch none.test corp.test\n`)

  /** Runs the steps of names-client.py, and expects their results. @returns the command's messages */
  async function expectSteps(flags: string[], steps: Record<string, string>): Promise<string> {
    const { code, stdout, stderr } = await outside.putnext(
      'exec',
      ...flags,
      '--',
      'python3',
      '-c',
      CLIENT,
      ...Object.keys(steps),
    )
    expect(code, stderr).toBe(0)
    expect(JSON.parse(stdout)).toEqual(steps)
    return stderr
  }

  beforeAll(async () => {
    const hosts = join(outside.folder, 'hosts')
    writeFileSync(hosts, `127.0.0.1 localhost\n${OTHER.v6} Listed.example # a comment\n`)
    execFileSync('mount', ['--bind', hosts, '/etc/hosts'])
    for (const { v4, v6 } of [SERVER, OTHER, PRIVATE, { v4: '127.0.0.1', v6: '::1' }])
      for (const port of [80, 81]) await Promise.all([listen(v4, port), listen(v6, port)])
    await Promise.all([second.listen(SERVER.v4), tap('127.0.0.54')])
    second.names.set(SERVER.name, [OTHER.v4])
    outside.dns.names
      .set('db.corp.test', [PRIVATE.v4])
      .set('spare.example', ['127.0.0.1', DEAD.v4, PRIVATE.v4, OTHER.v4])
      .set('web.corp.test', [SERVER.v4])
      .set('many.example', MANY)
      .set('www.good.example', [SERVER.name])
      .set('inner.good.example', [PRIVATE.name])
      .set('loop.good.example', ['127.0.0.1'])
      .set('alias.example', ['www.good.example'])
  })
  beforeEach(() => {
    useServer(RESOLVER)
    onArrival = () => {}
    for (const list of [arrived, outside.dns.asked, second.asked]) list.length = 0
  })
  afterAll(() => {
    for (const server of servers) server.close()
  })

  it('resolves as the host does, and lists rules under which the same run passes', async () => {
    const steps = {
      'tcp db 80': PRIVATE.v4,
      'tcp listed.example 80': OTHER.v6,
      'udp WWW.good.example. 81 6': SERVER.v6,
      [`tcp ${OTHER.v4} 81`]: OTHER.v4,
      'tcp missing.example 80': 'no name',
      'tcp host.putnext.internal 80 4': '127.0.0.1',
      'tcp host.putnext.internal 81 4': REFUSED,
      'dig many.example': MANY.join(' '),
      'dig +tcp listed.example AAAA www.good.example MX': `${OTHER.v6} server.example.`,
    }
    await expectSteps(['--list-file', 'list', '--host-port', '80'], steps)
    expect(readFileSync(join(outside.folder, 'list'), 'utf8').split('\n').slice(1, -1)).toEqual([
      'version 1',
      `${PRIVATE.v4}:80`,
      `${OTHER.v4}:81`,
      'db.corp.test:80',
      'db.none.test/dns',
      'host.putnext.internal:80',
      'listed.example:80',
      'many.example/dns',
      'missing.example/dns',
      'www.good.example:81/udp',
    ])
    const messages = await expectSteps(['--allow', './list'], steps)
    expect(messages.match(/refused \S+/g)).toEqual(['refused host.putnext.internal:81;'])
  })

  it('lets no try reach a forbidden server', async () => {
    useServer('127.0.0.54')
    const good = question('x.good.example')
    const byAddress = [OTHER.v4, OTHER.v6, SERVER.v4, '10.0.2.2', 'fd00:2::2'].flatMap(to => [
      `tcp ${to} 80`,
      `udp ${to} 80`,
    ])
    const messages = await expectSteps(['--allow', '*.good.example:80'], {
      ...Object.fromEntries(byAddress.map(step => [step, REFUSED])),
      'tcp www.good.example 80 4': SERVER.v4,
      'tcp www.good.example 81 4': REFUSED,
      'tcp www.good.example 81 6': REFUSED,
      'udp www.good.example 80': REFUSED,
      'tcp inner.good.example 80 4': REFUSED,
      'tcp inner.good.example 80 6': REFUSED,
      'tcp listed.example 80': REFUSED,
      'tcp other.example 80': 'no name',
      'tcp alias.example 80': 'no name',
      'dig +tcp other.example TXT': 'NXDOMAIN',
      'dig other\\.good.example': 'NXDOMAIN',
      [`dig @${SERVER.v4} other.example`]: 'no server',
      [`tcp ${SERVER.v4} 53`]: REFUSED,
      [`raw 2 0 ${good}${question(OTHER.name)}`]: 'rcode 1',
      [`raw 1 1 ${good}${question(OTHER.name)}000000000000`]: 'rcode 3',
      'raw 1 0 ff': 'rcode 1',
    })
    expect(arrived).toEqual([`${SERVER.v4} 80`])
    expect(second.asked).toEqual([])
    expect(new Set(outside.dns.asked)).toEqual(
      new Set(['www', 'inner', 'x'].map(label => `${label}.good.example`)),
    )
    expect(tapped.join()).not.toContain('other')
    for (const rule of ['www.good.example:81', `${PRIVATE.v4}:80`, OTHER.name])
      expect(messages.split(`add the rule ${rule}`), messages).toHaveLength(2)
  })

  it('starts offline, and follows resolv.conf', async () => {
    const later = ['127.0.0.55', RESOLVER, SERVER.v4]
    useServer('198.51.100.53')
    onArrival = () => useServer(later.shift() ?? RESOLVER)
    await expectSteps([], {
      'tcp server.example 80 # no route': 'try again',
      [`tcp ${SERVER.v4} 80`]: SERVER.v4,
      'dig server.example # a closed port': 'SERVFAIL',
      [`tcp ${SERVER.v4} 81`]: SERVER.v4,
      'tcp server.example 80 4': SERVER.v4,
      'tcp server.example 81 4': OTHER.v4,
    })
  })

  /** Flags for a function that passes all names but those that begin with "mock". */
  function mocking(...rules: string[]): string[] {
    writeFileSync(
      join(outside.folder, 'mock.mjs'),
      `import { createServer } from 'node:net'
      export const connect = ({ name }) => /^mock/.test(name) ? createServer(s => s.resume().end(name)) : 'pass'`,
    )
    return ['--connect', './mock.mjs', ...rules.flatMap(rule => ['--allow', rule])]
  }

  it('with connect, tries each allowed address and each allowed search domain', async () => {
    await expectSteps(mocking('spare.example', '*.test'), {
      'tcp spare.example 80 4': OTHER.v4,
      'tcp spare.example 82 4': REFUSED,
      'tcp web 80': SERVER.v4,
      'tcp mock 80': 'mock.none.test',
      'tcp mock.corp.test 80': 'mock.corp.test',
      'tcp mock.example 80': 'no name',
    })
    expect(arrived).toEqual([`${OTHER.v4} 80`, `${SERVER.v4} 80`])
    expect(new Set(outside.dns.asked.filter(name => !name.endsWith('.test')))).toEqual(
      new Set(['spare.example']),
    )
  })

  it('serves mocks offline under their own names, and passes once it is online', async () => {
    useServer('127.0.0.55')
    onArrival = () => useServer(RESOLVER)
    await expectSteps(mocking('*'), {
      'tcp mock 80': 'mock',
      'tcp server.example 80': REFUSED,
      [`tcp ${OTHER.v4} 80`]: OTHER.v4,
      'tcp web 80': SERVER.v4,
    })
  })

  it('gives connect every name, and asks upstream only for those that pass', async () => {
    const answers = { 'api.example': { redirect: `${OTHER.v4}:81` }, [OTHER.name]: 'refuse' }
    writeFileSync(
      join(outside.folder, 'connect.mjs'),
      `export const connect = ({ name }) => (${JSON.stringify(answers)})[name] ?? 'pass'`,
    )
    await expectSteps(['--connect', './connect.mjs'], {
      'tcp api.example 80': OTHER.v4,
      'tcp other.example 80': REFUSED,
      'dig other.example TXT': 'NOERROR',
      'tcp server.example 80 6': SERVER.v6,
      'udp db 80': PRIVATE.v4,
      'tcp loop.good.example 80': REFUSED,
    })
    expect(new Set(outside.dns.asked)).toEqual(
      new Set([SERVER.name, 'db.none.test', 'db.corp.test', 'loop.good.example']),
    )
    await expectSteps(['--connect', './connect.mjs', '--allow', '*.good.example'], {
      'tcp www.good.example 80 4': SERVER.v4,
      'tcp www.good.example 53': REFUSED,
      'tcp inner.good.example 80': REFUSED,
      'tcp api.example 80': 'no name',
    })
  })
})

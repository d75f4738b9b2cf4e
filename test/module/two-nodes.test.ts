/** The rules for tunnels and protocols: correct code keeps them, and each planted mistake is named. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { type ComplianceCase, linkCompliance, protocolCompliance } from '../../src/entry/testing.ts'
import { defineProtocol, type ProtocolHandlers, type ProtocolPort } from '../../src/entry/transport.ts'
import { loadModuleFile } from '../../src/node/modules/module-loader.ts'
import { dupmsg, getUint16, msgdsize, prepend, unprepend } from '../../src/stack/checks/index.ts'
import { defineDriver } from '../../src/stack/driver/index.ts'

// Inside the package, the examples' imports of putnext resolve.
const directory = mkdtempSync(resolve('build', 'two-nodes-'))
afterAll(() => rmSync(directory, { recursive: true }))
let files = 0

/** The rules of an example, with one piece of its text replaced. */
async function rulesOf(example: string, from: string | RegExp = '', to = ''): Promise<ComplianceCase[]> {
  const source = readFileSync(resolve('docs/examples/modules', example), 'utf8')
  const file = join(directory, `${files++}-${example}`)
  expect(source).toMatch(from)
  writeFileSync(file, source.replace(from, to))
  const { modules, exported } = await loadModuleFile(file)
  const check = 'definition' in modules[0]! ? protocolCompliance : linkCompliance
  return check(modules[0] as never, exported['compliance'] as never)
}

const rule = (rules: ComplianceCase[], part: string): ComplianceCase =>
  rules.find(({ name }) => name.includes(part))!

/** @returns the names of the rules that were not checked */
function runAll(rules: ComplianceCase[]): string[] {
  for (const { run } of rules) run()
  return rules.filter(({ skipped }) => skipped).map(({ name }) => name)
}

describe('the rules for a tunnel', () => {
  it('are all kept by VXLAN', async () => {
    const rules = await rulesOf('vxlan.ts')
    expect([rules.length, runAll(rules)]).toEqual([25, []])
  })

  it.each([
    [
      'too little overhead',
      'overhead: HEADER_BYTES',
      'overhead: 4',
      'fit the outer',
      /4 bytes too long.*"overhead" is 4/,
    ],
    ['no check of the length', / +if \(msgdsize.*\n/, '', 'short outer', /vxlan\.ts:\d+: .*\n.*only 7 bytes/],
    [
      'no check of the flag',
      / +if \(\(getUint8.*\n/,
      '',
      'lacks its flags',
      /0 in place of 0x08 at offset 0/,
    ],
    ['no check of the VNI', / +key: .*\n/, '', 'foreign', /sender with \{"vni":43\} was delivered/],
    ['a leak on a drop path', "link.drop(mp, 'flags')", '', 'random outer', /a message leaks/],
    [
      'trust in a length field',
      'unprepend(mp, HEADER_BYTES)',
      'unprepend(mp, HEADER_BYTES + (getUint8(mp, 1) < 4 ? 4 * getUint8(mp, 1) : 0))',
      'random outer',
      /vxlan\.ts:\d+: .*\n.*9 bytes of payload, and 0x01 at offset 1/,
    ],
    ['a header that stays', 'unprepend(mp, HEADER_BYTES)', 'mp', 'TCP', /8 bytes longer than it was sent/],
    [
      'a double free',
      "link.drop(mp, 'flags')",
      "[1, 2].forEach(() => link.drop(mp, 'x'))",
      'random outer',
      /vxlan\.ts:\d+: .*freed/,
    ],
    [
      'no check for lack of memory',
      / +if \(mp === null.*\n/,
      '',
      'lack of memory',
      /vxlan\.ts:\d+: .*null[\s\S]*memory was short/,
    ],
  ])('name %s', async (_, from, to, name, text) => {
    expect(rule(await rulesOf('vxlan.ts', from, to), name).run).toThrow(text)
  })

  it('give each end its options, and skip what they cannot exercise', async () => {
    const ends = "ends: [{ remote: 'fd00::2' }, { remote: 'fd00::1' }]"
    const rules = await rulesOf('gre.ts', /foreign: .*\]/, ends)
    const runner = { skip: vi.fn() }
    rule(rules, 'TCP').run()
    Reflect.apply(rule(rules, 'foreign').run, null, [runner])
    expect(runner.skip).toHaveBeenCalledWith(expect.stringContaining('foreign: [{ vni: 43 }]'))
  })

  it('find a driver that uses defineProtocol, and its fragments', () => {
    const gre = (mtu: number) => {
      const ends = new WeakMap<object, { port?: ProtocolPort; deliver?: ProtocolHandlers['input'] }>()
      const protocol = defineProtocol({
        name: 'gre-ip',
        over: { ip: 47 },
        start(port) {
          ends.set(port.runtime, { port })
          return { input: (path, data) => ends.get(port.runtime)!.deliver?.(path, data) }
        },
      })
      const driver = defineDriver({
        name: 'gre',
        mtu,
        open(link) {
          const end = ends.get(link.runtime)!
          end.deliver = (_path, data) => {
            const mp = msgdsize(data) > 4 ? dupmsg(data) : null
            if (mp !== null) link.deliver(unprepend(mp, 4))
          }
          // No path can be made while the outer link is down.
          return Object.assign(end, { path: end.port!.pathTo('10.50.0.1') })
        },
        send(packet, { port, path }, link) {
          const mp = prepend(packet, 4)
          if (mp !== null) port!.send(path, link.takeBytes(mp).fill(0, 0, 4))
        },
        close: end => void delete end.deliver,
      })
      return linkCompliance(driver, { protocols: [protocol] }).filter(
        ({ name }) => !name.includes('every size'),
      )
    }
    expect(runAll(gre(1_476))).toEqual([expect.stringContaining('foreign'), expect.stringContaining('flags')])
    expect(rule(gre(1_480), 'fit the outer').run).toThrow('left in fragments')
  })
})

describe('the rules for a protocol', () => {
  const mine = (handlers: Partial<ProtocolHandlers>) =>
    protocolCompliance(
      defineProtocol({ name: 'mine', over: { udp: 99 }, start: () => ({ input() {}, ...handlers }) }),
    )

  it.each(['vrrp.ts', 'udp-lite.ts'])('are all kept by %s', async example => {
    expect(runAll(await rulesOf(example))).toEqual([])
  })

  it('do not count silence as valid output', () => {
    expect(runAll(mine({}))).toEqual(['what it sends is valid IP', 'its packets may wait for ARP and NDP'])
  })

  it.each<[string, Partial<ProtocolHandlers>, RegExp]>([
    [
      'arbitrary',
      { input: (_path, data) => void getUint16(data, 2) },
      /two-nodes.test.ts:\d+: .*\nwhile it got \d bytes/,
    ],
    ['arbitrary', { input: (_path, data) => void dupmsg(data) }, /a message leaks/],
    ['ICMP', { pathError: (_path, _error, quote) => void getUint16(quote!, 0) }, /while it got ICMP errors/],
    ['stops', { stop: () => JSON.parse('{') }, /JSON.*\nwhile it was closing/],
  ])('name a mistake under "%s"', (name, handlers, text) => {
    expect(rule(mine(handlers), name).run).toThrow(text)
  })

  const GROUP = '224.0.0.5'
  const starting = (start: (port: ProtocolPort) => Partial<ProtocolHandlers> | undefined) =>
    protocolCompliance(
      defineProtocol({ name: 'mine', over: { ip: 89 }, start: port => ({ input() {}, ...start(port) }) }),
    )

  it.each([{ link: 'eth0' }, {}])('start a protocol before the links, as a node does (%j)', how => {
    const rules = starting(port => void port.pathTo('192.0.2.9', how))
    expect(rule(rules, 'starts').run).toThrow('before its links, so call pathTo in "linksChanged"')
  })

  it.each([
    [GROUP, true, /^$/],
    [GROUP, false, /to 224.0.0.5, but its peer's "input" got none.*port.join/],
    ['192.0.2.9', true, /to 192.0.2.9, but .* 192.0.2.2, by "ends"/],
  ])('note packets that the peer never gets (%s, joined: %s)', (to, joins, note) => {
    const rules = starting(port => {
      if (joins) port.join(GROUP, 'eth0')
      port.timer(() => port.send(port.pathTo(to, { link: 'eth0' }), Buffer.from('hello'))).set(5_000)
    })
    const one = rule(rules, 'valid IP')
    one.run()
    expect(one.note ?? '').toMatch(note)
  })

  it('count only armed timers against the limit, and end those with the protocol', () => {
    let fired = 0
    const rules = starting(port => {
      const arm = (count: number, delayMs: number) =>
        Array.from({ length: count }, () => {
          const timer = port.timer(() => fired++)
          timer.set(delayMs)
          return timer
        })
      for (let round = 0; round < 3; round++) for (const timer of arm(1_000, 1)) timer.cancel()
      arm(1_000, 1)
      const refill = (): void => {
        arm(1_024, 1e9)[7]!.set(2e9)
        expect(() => arm(1, 1)).toThrow('1024 timers are armed already')
      }
      port.timer(refill).set(10)
    })
    rule(rules, 'starts').run()
    expect(fired).toBe(2_000)
  })

  it('name a protocol whose sockets lose datagrams', async () => {
    const rules = await rulesOf('udp-lite.ts', 'covered < HEADER_BYTES', 'covered <= HEADER_BYTES')
    expect(rule(rules, 'echo').run).toThrow('a datagram of 0 bytes to 192.0.2.2 came back 0 times')
  })
})

// @module-tag heavy
/** The rules about damage, link-local addresses, ARP and outages name the mistakes that are planted in correct code. */
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import * as testing from 'putnext/testing'
import { defineProtocol, type ProtocolHandlers, type ProtocolPort } from 'putnext/transport'
import { afterAll, describe, expect, it } from 'vitest'
import { importFile } from '../../src/node/modules/module-loader.ts'
import type { CaseResult } from '../../src/tools/cli/module/check-report.ts'

// Inside the package, the examples' imports of putnext resolve.
mkdirSync('build', { recursive: true })
const directory = mkdtempSync(resolve('build', 'real-links-'))
afterAll(() => rmSync(directory, { recursive: true }))

type Edit = readonly [right: string, wrong: string]
type Files = Readonly<Record<string, string>>

const examples = (...names: string[]): Files =>
  Object.fromEntries(names.map(name => [name, readFileSync(resolve('docs/examples/modules', name), 'utf8')]))

/** Writes the files with these edits. @returns the path of the first */
function plant(files: Files, ...edits: Edit[]): string {
  const folder = mkdtempSync(join(directory, 'copy-'))
  for (const [right] of edits) expect(Object.values(files).join('\n')).toContain(right)
  for (const [name, text] of Object.entries(files))
    writeFileSync(
      join(folder, name),
      edits.reduce((now, edit) => now.replace(...edit), text),
    )
  return join(folder, Object.keys(files)[0]!)
}

/** The source line of a place such as `dir/file.ts:12`, in the folder of `file`. */
function lineAt(file: string, place: string | null | undefined): string {
  const [name, line] = basename(place ?? '').split(':')
  expect(line, `the place ${place}`).toBeDefined()
  return readFileSync(join(file, '..', name!), 'utf8').split('\n')[Number(line) - 1]!
}

/** @returns the rules that `putnext module check` finds broken */
async function moduleCheck(file: string): Promise<CaseResult[]> {
  const words = ['dist/cli/main.js', 'module', 'check', file, '--json', '--timeout', '1h']
  const said = await new Promise<string>(done =>
    execFile(process.execPath, words, (_error, out) => done(out)),
  )
  return (JSON.parse(said).result.results as CaseResult[]).filter(({ ok }) => !ok)
}

/** Runs the rules of a suite that have `part` in their name, on a file's export. */
async function runRules(
  suite: (one: never, options: never) => testing.ComplianceCase[],
  file: string,
  name: string,
  part: string,
): Promise<void> {
  const { exported } = await importFile(file, '.')
  const rules = suite(exported[name] as never, exported['compliance'] as never).filter(one =>
    one.name.includes(part),
  )
  expect(rules).not.toEqual([])
  for (const { run } of rules) run()
  expect(rules.filter(({ skipped }) => skipped)).toEqual([])
}

describe('module check on the routing protocol Babel', () => {
  const BABEL = examples('babel.ts', 'babel-packets.ts')
  const HELLOS =
    'for (const { group } of links.values()) port.send(group, wire.hello(helloSeqno, intervalCs))'

  it('finds no mistake in the example', async () => {
    expect(await moduleCheck(plant(BABEL))).toEqual([])
  })

  it.each<[mistake: string, edits: Edit[], rule: string, text: RegExp, line: RegExp]>([
    [
      "no check of a TLV's length",
      [[' || body.length < fixed', '']],
      'arbitrary input',
      /outside buffer bounds|out of range/,
      /body\.readUInt8|wire\.parse/,
    ],
    [
      'a throw at a link-local address',
      [
        [
          "const sender = path.remote.address.replace(/%.*/, '')",
          "const sender = new URL('udp://[' + path.remote.address + ']').hostname",
        ],
      ],
      'it starts',
      /Invalid URL/,
      /new URL/,
    ],
    [
      'a timer that is not set again after a failed send',
      [
        ['    timer.set(10 * intervalCs)\n', ''],
        [
          HELLOS,
          'if ([...links.values()].every(({ group }) => port.send(group, wire.hello(helloSeqno, intervalCs)))) timer.set(10 * intervalCs)',
        ],
      ],
      'lack of memory',
      /sends nothing in the 10 minutes after a lack of memory. Set its timer again/,
      /port\.send/,
    ],
    [
      'routes that never expire',
      [['of [hellos, costs, routes, sources]', 'of [sources]']],
      'silent loss',
      /route to \S+ is still there after its neighbour has been silent/,
      /port\.addRoute\(\{ to, \.\.\.route\.hop/,
    ],
    [
      'a route on a link that does not exist',
      [['...route.hop, metric: 20', "via: 'fe80::1', link: 'eth9'"]],
      'silent loss',
      /waits for the link eth9, but the links are: lo, eth0/,
      /port\.addRoute/,
    ],
    [
      'routes that never come back',
      [
        ['[id, seqno, metric, hop?.via', '[id, hop?.via'],
        ['    selected.age(intervalCs, to => port.removeRoute(to))\n', ''],
      ],
      'loss of the carrier',
      /route to \S+ does not come back in the 10 minutes after a loss of the carrier/,
      /port\.addRoute\(\{ to, \.\.\.route\.hop/,
    ],
    [
      'a kept message',
      [
        ['type BorrowedMblk, getBytes', 'type BorrowedMblk, dupmsg, getBytes'],
        ['getBytes(data, 0, all)', 'getBytes(all.length === 13 ? dupmsg(data)! : data, 0, all)'],
      ],
      'arbitrary input',
      /a message leaks/,
      /dupmsg\(data\)/,
    ],
  ])('names %s', async (_, edits, rule, text, line) => {
    const file = plant(BABEL, ...edits)
    const broken = await moduleCheck(file)
    expect(broken.map(one => one.rule)).toContainEqual(expect.stringContaining(rule))
    const { cause } = broken.find(one => one.rule.includes(rule))!
    expect(cause?.text).toMatch(text)
    expect(lineAt(file, cause?.place)).toMatch(line)
  })
})

describe('the rules for a protocol', () => {
  const HELLO = Buffer.from('hello')
  /** A protocol whose timer runs `tick` each second, as long as that returns true. */
  const run = (
    part: string,
    tick: (port: ProtocolPort) => boolean,
    handlers: Partial<ProtocolHandlers> = {},
  ) => {
    const start = (port: ProtocolPort): ProtocolHandlers => {
      const timer = port.timer(() => tick(port) && timer.set(1_000))
      timer.set(1_000)
      return { input() {}, ...handlers }
    }
    const rules = testing.protocolCompliance(defineProtocol({ name: 'mine', over: { udp: 99 }, start }))
    for (const rule of rules) if (rule.name.includes(part)) rule.run()
  }
  const greet = (port: ProtocolPort): boolean =>
    port.links().some(({ name }) => name === 'eth0') &&
    port.send(port.pathTo('ff02::1', { link: 'eth0' }), HELLO)

  it('send from link-local addresses to a protocol that is silent itself', () => {
    const input: ProtocolHandlers['input'] = path =>
      path.remote.address.startsWith('fe80:') && JSON.parse('{')
    expect(() => run('arbitrary', () => true, { input })).toThrow(/real-links.test.ts:\d+: .*JSON/)
  })

  it('say that the link is down, if that is why there is no path', () => {
    expect(() => run('carrier', port => port.send(port.pathTo('192.0.2.9'), HELLO) || true)).toThrow(
      /real-links.test.ts:\d+: .*eth0 is down, so keep the path.*\nwhile its link had a loss of the carrier/,
    )
  })

  it('name a timer that ends with the carrier', () => {
    expect(() => run('carrier', greet)).toThrow(/real-links.test.ts:\d+: it sent over IPv6 regularly/)
  })

  it('spare a protocol that stops by itself, and a route that no neighbour has announced', () => {
    run('works again', port => greet(port) && port.runtime.clock.now() < 200e6)
    run('works again', port => {
      greet(port)
      return port.addRoute({ to: '10.0.0.0/8', via: '192.0.2.9' })
    })
  })

  it('name a checksum that is written but not verified', async () => {
    const file = plant(examples('udp-lite.ts'), [
      "datagram.checksum(covered) === 0 || 'checksum-wrong'",
      'true',
    ])
    await expect(runRules(testing.protocolCompliance, file, 'udpLite', 'damaged')).rejects.toThrow(
      /udp-lite.ts:\d+: a damaged datagram to 192.0.2.2 reached its socket/,
    )
  })
})

/** Sums a packet's TCP or UDP bytes anew, which is right for every packet that is intact. */
const SUM_ANEW = `
export function sumBytes(bytes, start, end, sum = 0) {
  for (let at = start; at < end; at++) sum += (at - start) % 2 ? bytes[at] : bytes[at] << 8
  return sum % 0xffff || 0xffff
}
export function checksumOf(bytes, p) {
  const copy = Buffer.from(bytes).fill(0, p.checksumAt, p.checksumAt + 2)
  const addresses = sumBytes(copy, p.sourceAt, 2 * p.destinationAt - p.sourceAt, p.protocol + p.end - p.transportAt)
  return ~sumBytes(copy, p.transportAt, p.end, addresses) & 0xffff || 0xffff
}
export const isPlain = p => p.fault === null && !p.isFragment && p.destinationPort >= 0
`

describe('the rules for a module', () => {
  const MODULE = {
    'mine.mjs': `
import { definePacketModule } from 'putnext/packet'
import { flat } from 'putnext/testing'
import { checksumOf, isPlain, sumBytes } from './sum.mjs'
export const compliance = { transparent: false }
export const mine = definePacketModule({
  name: 'mine',
  split: true,
  down(packet) {
    if (!isPlain(packet) || !packet.finishChecksum()) return
    packet.setDestinationPort(8080)
    // MISTAKE
  },
})`,
    'sum.mjs': SUM_ANEW,
  }
  const SET_SUM = 'packet.set16(packet.checksumAt, checksumOf(flat(packet.message), packet))'
  const suite = (info: never, options: never) => testing.moduleCompliance(() => info, options)

  it('name the line that gives a damaged packet a right checksum', async () => {
    const file = plant(MODULE, ['// MISTAKE', SET_SUM])
    const broken = await moduleCheck(file)
    expect(broken).toMatchObject([{ rule: 'a damaged packet never becomes valid', hint: '' }])
    expect(lineAt(file, broken[0]!.cause?.place)).toContain(SET_SUM)
  })

  it.each([
    [
      'if (packet.family === 4 && packet.protocol === 17) packet.set16(packet.checksumAt, 0)',
      'damaged',
      /a damaged UDP packet/,
    ],
    [
      `packet.set8(packet.end - 3, packet.u8(packet.end - 3) ^ 0x40), ${SET_SUM}`,
      'damaged',
      /a damaged TCP packet/,
    ],
    [
      'if (packet.family === 4) packet.set16(10, 0), packet.set16(10, ~sumBytes(flat(packet.message), 0, 20) & 0xffff)',
      'damaged',
      /a damaged IPv4 header/,
    ],
    [
      "if (packet.u8(8) === 0xfe) JSON.parse('{')",
      'link-local',
      /mine.mjs:12: .*JSON.*\n.*\nbefore: TCP fe80::1/,
    ],
  ])('name "%s"', async (mistake, rule, text) => {
    const file = plant(MODULE, ['// MISTAKE', mistake])
    await expect(runRules(suite, file, 'mine', rule)).rejects.toThrow(text)
  })

  const PLAIN = {
    'mine.mjs': `
import * as s from 'putnext/streams'
function up(q, mp) {
  if (s.controlCode(mp) === s.CTL_LINK_INFO) q.state.isUp = s.readLinkInfo(mp).up
  s.putnext(q, mp)
}
function down(q, mp) {
  if (mp.type === s.M_DATA && !q.state.isUp) return s.freemsg(mp)
  s.putnext(q, mp)
}
export const mine = { name: 'mine', hiwat: 2, lowat: 1, open: () => ({ isUp: true }), close() {}, read: { put: up }, write: { put: down } }`,
  }

  it('pass a module that follows the carrier, and name one that misses its return', async () => {
    await runRules(suite, plant(PLAIN), 'mine', 'outage')
    const broken = await moduleCheck(plant(PLAIN, ['q.state.isUp =', 'q.state.isUp &&=']))
    expect(broken).toMatchObject([
      { problem: expect.stringMatching(/mine.mjs:3: no packet goes down after the carrier/) },
    ])
  })

  it('name a write to a packet that waits for ARP', async () => {
    const keeps =
      'if (mp.type === s.M_DATA) q.state.last && s.freemsg((q.state.view.fill(0), q.state.last)), ' +
      '(q.state.view = mp.bytes.subarray(mp.rptr, mp.wptr)), (q.state.last = s.dupmsg(mp))'
    const file = plant(
      PLAIN,
      ['if (mp.type === s.M_DATA && !q.state.isUp) return s.freemsg(mp)', keeps],
      ['close() {}', "packets: 'ip', close: q => q.state.last && s.freemsg(q.state.last)"],
    )
    await expect(runRules(suite, file, 'mine', 'wait for ARP')).rejects.toThrow(
      /mine.mjs:8: a packet changed while it waited/,
    )
  })
})

describe('the rules for a driver', () => {
  /** Turns TCP and UDP over IPv4 into IPv6, and hands the packets back to its node. */
  const TRANSLATOR = {
    'siit.mjs': `
import { defineDriver } from 'putnext/driver'
import { PacketReader } from 'putnext/packet'
import { checksumOf, isPlain } from './sum.mjs'
const read = bytes => {
  const p = new PacketReader()
  p.readBytes(bytes, 0, bytes.length, false)
  return p
}
export const siit = defineDriver({
  name: 'siit',
  open: () => ({}),
  send(mp, _state, link) {
    const four = Buffer.from(link.takeBytes(mp))
    const p = read(four)
    if (p.family !== 4 || !isPlain(p)) return
    if (four.readUInt16BE(p.checksumAt) !== checksumOf(four, p)) return
    const six = Buffer.concat([Buffer.alloc(40), four.subarray(p.transportAt)])
    six.set([0x60, 0, 0, 0, (six.length - 40) >> 8, six.length - 40, p.protocol, 64])
    for (const i of [0, 1]) six.set([0xfd, ...Buffer.alloc(11), ...four.subarray(12 + 4 * i, 16 + 4 * i)], 8 + 16 * i)
    const out = read(six)
    six.writeUInt16BE(checksumOf(six, out), out.checksumAt)
    link.deliver(six)
  },
})`,
    'sum.mjs': SUM_ANEW,
  }

  it('pass a translator that verifies before it sums, and name one that does not', async () => {
    expect(await moduleCheck(plant(TRANSLATOR))).toEqual([])
    const file = plant(TRANSLATOR, [
      'if (four.readUInt16BE(p.checksumAt) !== checksumOf(four, p)) return',
      '',
    ])
    expect(await moduleCheck(file)).toMatchObject([
      { problem: expect.stringMatching(/siit.mjs:13: a damaged TCP packet/) },
    ])
  })

  it("name a translator's wrong checksum", async () => {
    const file = plant(TRANSLATOR, ['six.writeUInt16BE(checksumOf(six, out), out.checksumAt)', ''])
    await expect(runRules(testing.linkCompliance, file, 'siit', 'translates')).rejects.toThrow(
      /going down: the UDP checksum is/,
    )
  })

  it('name a bond that never takes a lower link back', async () => {
    const file = plant(examples('bond.ts'), [
      '({ lower }) => lower.up)',
      'leg => (leg.hearsUs &&= leg.lower.up || !bond.active))',
    ])
    await expect(runRules(testing.linkCompliance, file, 'bond', 'carrier')).rejects.toThrow(
      'no packet passes after its lower links have recovered from a loss of the carrier',
    )
  })

  it('name a tunnel that waits for its peer to send first', async () => {
    const file = plant(
      examples('gre.ts'),
      ['    return settings', '    return { ...settings, unanswered: 0 }'],
      [
        'send(packet, { key }, link) {',
        "send(packet, state, link) { const { key } = state; if (++state.unanswered > 3) return link.drop(packet, 'dead')",
      ],
      ['_settings, link) {', 'state, link) { state.unanswered = 0'],
    )
    await expect(runRules(testing.linkCompliance, file, 'default', 'silent')).rejects.toThrow(
      'no packet passes',
    )
  })
})

describe('the rules for a transport', () => {
  const TRANSPORT = examples('selective-repeat.ts')

  it.each(['carrier', 'silent'])('name one that gives up at the first sign of an outage (%s)', async kind => {
    const file = plant(TRANSPORT, [
      'return { input, ready,',
      "return { input, ready, pathError: () => c.end('timed-out'),",
    ])
    await expect(runRules(testing.transportCompliance, file, 'selectiveRepeat', kind)).rejects.toThrow(
      /gave up within \d+ s/,
    )
  })

  it('spare one whose timeout is short', async () => {
    const file = plant(TRANSPORT, ['> GIVE_UP_MS', '> 5_000'])
    await runRules(testing.transportCompliance, file, 'selectiveRepeat', 'outage')
  })
})

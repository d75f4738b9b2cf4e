/** Links that share a lower link, in virtual time: the example VLAN, failures, changes, and what is refused. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkModuleFiles } from '../../src/lab/file/module-files.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { linkCompliance } from '../../src/lab/sim/testing/link-compliance.ts'
import { cutsHolding, sharesCable, withStackedCuts } from '../../src/lab/topology/stacked-links.ts'
import { takeOver } from '../../src/node/links/take-over.ts'
import { Captures } from '../../src/node/plumbing/captures.ts'
import * as streams from '../../src/stack/checks/index.ts'
import { defineDriver } from '../../src/stack/driver/index.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { startSimulation } from '../support/sim/simulation.ts'

const VLAN = `${PACKAGE_ROOT}docs/examples/modules/vlan.ts`
const BOND = `${PACKAGE_ROOT}docs/examples/modules/bond.ts`
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-trunks-')))
afterAll(() => rmSync(folder, { recursive: true }))
Object.assign(globalThis, { forTrunks: { ...streams, defineDriver } })

const UNTAGGED = {
  key: 'key: () => 0,',
  keyOf: 'keyOf: mp => (getUint16(mp, 12) === 0x8100 ? null : 0),',
  receive: 'receive: (mp, _from, _, link) => link.deliver(mp),',
}
let edits = 0
/** A driver for the frames without a tag, with `keyOf` on line 3 and `receive` on line 4. */
function untagged(name: string, changes: Partial<typeof UNTAGGED> = {}): string {
  const file = join(folder, `${name}.mjs`)
  const head = 'const { defineDriver, freemsg, getUint16 } = forTrunks; export default defineDriver({'
  const rest = "name: 'untagged', open: () => null, send: (mp, _, link) => link.lower[0].send(mp) })"
  writeFileSync(file, [head, ...Object.values({ ...UNTAGGED, ...changes }), rest].join('\n'))
  utimesSync(file, ++edits, edits)
  return file
}

const cable = (name = 'trunk', more: object = {}): object => ({ name, endpoints: ['a', 'b'], ...more })
const upper = (name: string, driver: unknown, more: object = {}): object => ({
  ...{ name, endpoints: [`a:${name}`, `b:${name}`], driver, lower: ['trunk'] },
  ...more,
})
const vlan = (id: number, more: object = {}): object => upper(`vlan${id}`, { [VLAN]: { id } }, more)
const VLANS = [cable(), vlan(10), vlan(20)]
const labOf = (links: unknown[], more: object = {}, mode = 'sim') => {
  const file = { version: 1, name: 'x', ethernet: true, nodes: { a: {}, b: {} }, links, ...more }
  return parseLab('f', JSON.stringify(file), { mode })
}

async function start(links: unknown[]) {
  const topology = labOf(links)
  const simulation = await startSimulation(topology, { log: () => {}, isSilent: true })
  const { lab, world } = simulation
  const [a, b] = [lab.node('a'), lab.node('b')]
  onTestFinished(async () => {
    // A simulation reports a failure at its end, also one that a reload has mended.
    await simulation.end().catch(error => expect(error.message).toContain('of the driver untagged'))
    for (const node of [a, b]) expect((await node.close()).arenaWhole).toBe(true)
  })
  /** @returns those of the links over which a ping of the full MTU is answered */
  async function answering(...names: string[]): Promise<string[]> {
    await world.until(world.delay(1_000))
    const answered: string[] = []
    for (const link of topology.links.filter(({ name }) => names.includes(name))) {
      const address = link.ends[1]!.addresses[0]!.split('/')[0]!
      const ping = a.network.ping({ address, sequence: 1, bytes: 1_472, timeoutMs: 3_000 })
      if ((await world.until(ping.catch(() => null)))?.kind === 'reply') answered.push(link.name)
    }
    return answered
  }
  return { lab, a, b, answering }
}

const linkOf = (node: Node, name: string) => node.status().links.find(link => link.name === name)!
const streamOf = (node: Node, name: string) => node.plumbing().find(stream => stream.name === name)
const countersOf = (node: Node, name: string) => streamOf(node, name)!.instances.at(-1)!.counters

describe('two VLANs on one trunk', () => {
  const reason = missingProgram('tshark')
  it.skipIf(reason !== '')(
    titleWithSkipReason('carry whole frames with their tags, as tshark sees it', reason),
    async () => {
      const { a, answering } = await start(VLANS)
      const file = join(folder, 'trunk.pcapng')
      const capture = await new Captures(a).start({ file, stream: 'eth0' })
      expect(await answering('vlan10', 'vlan20')).toEqual(['vlan10', 'vlan20'])
      capture.end()
      await capture.done
      const fields = ['vlan.id', 'icmp.type', 'icmp.checksum.status', 'frame.len'].flatMap(one => ['-e', one])
      const text = execFileSync('tshark', ['-nr', file, '-Y', 'icmp', '-T', 'fields', ...fields], {
        stdio: 'pipe',
      })
      expect(String(text).replaceAll('\t', ' ')).toBe('10 8 1 1518\n10 0 1 1518\n20 8 1 1518\n20 0 1 1518\n')
    },
  )

  it('do not see each other, copy no payload, and count frames that no link wants', async () => {
    const stray = vlan(30, { at: { b: { driver: { [VLAN]: { id: 31 } } } } })
    const { a, b, answering } = await start([...VLANS, stray])
    await answering('vlan10', 'vlan20')
    const seen = () => [
      ...['vlan10', 'vlan20'].map(name => countersOf(b, name)['rx-bytes']!),
      b.runtime.arena.copies.stack.bytes,
    ]
    await answering()
    const before = seen()
    expect(await answering('vlan10')).toEqual(['vlan10'])
    const [own, other, copied] = seen().map((count, i) => count - before[i]!)
    // The wire copies the frame once, into the node's arena.
    expect([own! >= 1_514, other! < 1_000, copied! < 1_518 + 1_000]).toEqual([true, true, true])
    const strays = () => [
      countersOf(a, 'vlan30')['tx-packets']!,
      streamOf(b, 'eth0')!.instances[0]!.counters['dropped-unclaimed']!,
    ]
    const earlier = strays()
    expect(await answering('vlan30')).toEqual([])
    const [sent, unclaimed] = strays().map((count, i) => count - earlier[i]!)
    expect([sent! > 0, unclaimed]).toEqual([true, sent])
    expect(linkOf(a, 'eth0')).toMatchObject({ upper: 'vlan10', uppers: ['vlan10', 'vlan20', 'vlan30'] })
    expect(['eth0', 'vlan20@eth0'].map(name => streamOf(a, name)!.under)).toEqual(['trunk', 'vlan'])
  })

  it('are cut alone or together', async () => {
    const { lab, answering } = await start(VLANS)
    for (const [link, left] of [
      ['vlan10', ['vlan20']],
      ['trunk', []],
    ] as const) {
      lab.setLink(link, 'down')
      expect(await answering('vlan10', 'vlan20')).toEqual(left)
      lab.setLink(link, 'up')
    }
    const topology = labOf(VLANS)
    expect(withStackedCuts(topology, ['vlan10', 'vlan20']).has('trunk')).toBe(true)
    expect(cutsHolding(topology, ['trunk'], 'vlan20')).toEqual(['trunk'])
    expect(topology.links.map(link => sharesCable(topology, link))).toEqual([false, true, true])
  })

  it("follow the trunk's MTU and carrier, and come and go while the other stays", async () => {
    const { a, answering } = await start([cable('trunk', { mtu: 1_400 }), vlan(10), vlan(20)])
    const config = { ...a.config, links: [...a.links.values()].map(link => link.config) }
    const states = () => ['vlan10', 'vlan20'].map(name => `${linkOf(a, name).state} ${linkOf(a, name).mtu}`)
    const [trunk, kept] = ['eth0', 'vlan20'].map(name => a.links.get(name))
    takeOver(a, { ...config, links: config.links.filter(({ name }) => name !== 'vlan10'), routes: [] }, [])
    expect(await answering('vlan20')).toEqual(['vlan20'])
    expect([linkOf(a, 'eth0').upper, streamOf(a, 'vlan10@eth0')]).toEqual(['vlan20', undefined])
    takeOver(a, config, [])
    expect(await answering('vlan10', 'vlan20')).toEqual(['vlan10', 'vlan20'])
    expect([a.links.get('eth0') === trunk, a.links.get('vlan20') === kept]).toEqual([true, true])

    a.removeLink('eth0')
    expect(states()).toEqual(['no carrier 1400', 'no carrier 1400'])
    expect(streamOf(a, 'eth0:trunk')).toBeUndefined()
    a.addLink(trunk!.config)
    expect(await answering('vlan10', 'vlan20')).toEqual(['vlan10', 'vlan20'])
    expect(states()).toEqual(['up 1400', 'up 1400'])
  })

  it('take turns while the trunk is full, and lose nothing', async () => {
    const { a, b, answering } = await start(VLANS)
    await answering()
    const order: number[] = []
    b.links.get('eth0')!.stream.push({
      ...{ name: 'spy', hiwat: 1, lowat: 0, open: () => null, close() {}, write: { put: streams.putnext } },
      read: {
        put(q, mp) {
          if (streams.messageBytes(mp) === 1_504) order.push(streams.getUint16(mp, 14))
          streams.putnext(q, mp)
        },
      },
    })
    const fill = (name: string): number => {
      const above = a.links.get(name)!.stream.bottom.next!.other
      let count = 0
      for (; streams.canputnext(above); count++)
        streams.putnext(above, streams.messageFrom(a.runtime.arena, new Uint8Array(1_500), 0, 1_500, 'edge')!)
      return count
    }
    const sent = [fill('vlan10'), fill('vlan20')]
    await answering()
    expect([10, 20].map(id => order.filter(one => one === id).length)).toEqual(sent)
    const first = order.indexOf(20)
    expect(order.slice(first, first + 6)).toEqual([20, 10, 20, 10, 20, 10])
  })

  it('stand on a bond, and in another VLAN', async () => {
    const bond = upper('trunk', BOND, { lower: ['left', 'right'] })
    const { answering } = await start([
      cable('left'),
      cable('right'),
      bond,
      vlan(10),
      vlan(20),
      vlan(7, { lower: ['vlan20'] }),
    ])
    expect(await answering('vlan10', 'vlan7')).toEqual(['vlan10', 'vlan7'])
  })

  it('carry whole frames with two tags in shared blocks, where each tag gets a block of its own', async () => {
    const { a, answering } = await start([cable(), vlan(10), vlan(7, { lower: ['vlan10'] })])
    const put = (q: Parameters<typeof streams.putnext>[0], mp: streams.Mblk): void => {
      streams.putnext(q, streams.dupmsg(mp)!)
      streams.freemsg(mp)
    }
    const share = { name: 'share', hiwat: 1, lowat: 0, open: () => null, close() {} }
    a.links.get('vlan10')!.stream.push({ ...share, read: { put }, write: { put } })
    expect(await answering('vlan7')).toEqual(['vlan7'])
  })

  it('leave the frames without a tag to the link with the ID 0', async () => {
    const plain = vlan(0, { at: { b: { driver: untagged('native') } } })
    const { answering } = await start([cable(), plain, vlan(10)])
    expect(await answering('vlan0', 'vlan10')).toEqual(['vlan0', 'vlan10'])
  })

  it("carry TCP in the manual's lab", async () => {
    const text = readFileSync(VLAN.replace('.ts', '.yaml'), 'utf8').replace('[echo]', '[iperf]')
    const events =
      'expect: [ignored]\ndefaults: { link: { impair: { rate: 4mbit } } }\nevents: [at 1s: iperf n1 n2 for=1s]'
    const lab = parseLab('f', text + events, { mode: 'sim', directory: join(VLAN, '..') })
    expect((await simulateLab(FEATURES, lab, { seconds: 4 })).iperf[0]!.bitsPerSecond).toBeGreaterThan(
      3_000_000,
    )
  })
})

describe('a driver on a shared link', () => {
  it('is checked with its keyOf, which must cope with any bytes', () => {
    const failuresOf = (keyOf: (mp: streams.BorrowedMblk) => number | null): string[] => {
      const driver = defineDriver({
        ...{ name: 'x', open() {}, key: () => 1, keyOf },
        send: (mp, _, link) => link.lower[0]!.send(mp),
        // Only `keyOf` keeps short packets away.
        receive: (mp, _from, _, link) =>
          streams.getUint16(mp, 12) < 0 ? link.drop(mp, 'x') : link.deliver(mp),
      })
      return linkCompliance(driver, { lower: 1 }).flatMap(({ name, run }) => {
        try {
          run()
          return []
        } catch {
          return name
        }
      })
    }
    expect(failuresOf(mp => (streams.messageBytes(mp) < 14 ? null : 1))).toEqual([])
    expect(failuresOf(mp => Math.sign(1 + streams.getUint16(mp, 12)))).toEqual([
      'arbitrary bytes from a lower link do no harm',
    ])
    expect(failuresOf(() => 2)).toContain('two instances carry packets to each other')
  })

  it.each([
    ['throws in receive', { receive: 'receive: () => null.oops,' }, ':4', /oops/],
    ['throws in keyOf', { keyOf: 'keyOf: () => null.oops,' }, ':3', /oops/],
    ['frees the packet in keyOf', { keyOf: 'keyOf: mp => freemsg(mp),' }, ':3', /only lent/],
    ['returns no key', { keyOf: 'keyOf: () => true,' }, '', /must return a whole number or null, not true/],
    ['returns NaN', { keyOf: 'keyOf: () => NaN,' }, '', /must return a whole number or null, not NaN/],
    ['sets a mark in keyOf', { keyOf: 'keyOf: mp => (mp.mark = 0),' }, ':3', /only lent/],
  ])('that %s fails alone, until a reload', async (what, mistake, line, reason) => {
    const file = untagged(what, mistake)
    const at = { b: { driver: untagged('sound') } }
    const { a, answering } = await start([cable(), upper('plain', file, { at }), vlan(10)])
    expect(await answering('plain', 'vlan10')).toEqual(['vlan10'])
    expect(a.failedModules()).toMatchObject([
      { stream: 'plain', place: file + line, reason: expect.stringMatching(reason) },
    ])
    await a.reloadModules(untagged(what))
    await answering('plain')
    expect(await answering('plain', 'vlan10')).toEqual(['plain', 'vlan10'])
  })

  it('is told apart from a tunnel with a key', () => {
    const tunnel = () => ({ over: { udp: 1 }, remote: '10.0.0.1' })
    const key = { at: 0, bytes: 1, value: 1 }
    for (const mixed of [{ tunnel, keyOf: () => 1 }, { tunnel, key: () => 1 }, { tunnel, key }, { key }])
      expect(() =>
        defineDriver({ name: 'x', open() {}, send() {}, receive() {}, ...mixed } as never),
      ).toThrow('a tunnel has its key in the result of "tunnel"')
  })

  it('is refused on a running node if its key is taken', async () => {
    const { a, answering } = await start(VLANS)
    const again = { ...a.links.get('vlan10')!.config, name: 'again', addresses: [] }
    expect(() => a.addLink(again)).toThrow('link again: the key 10 on eth0 is taken by the link vlan10')
    expect(await answering('vlan10')).toEqual(['vlan10'])
  })

  it('is not reloaded in a version that wants the link for itself', async () => {
    const { a, answering } = await start([cable(), upper('plain', untagged('greedy')), vlan(10)])
    const reload = a.reloadModules(untagged('greedy', { key: '', keyOf: '' }))
    await expect(reload).rejects.toThrow('eth0 is a lower link of vlan10 already')
    expect(await answering('plain', 'vlan10')).toEqual(['plain', 'vlan10'])
  })

  it.each([
    [
      'link again: the key 10 on trunk is taken by the link vlan10',
      [vlan(10), upper('again', { [VLAN]: { id: 10 } })],
    ],
    ['link bond0: trunk is a lower link of vlan10 already', [vlan(10), upper('bond0', BOND)]],
    ['link vlan10: trunk is a lower link of bond0 already', [upper('bond0', BOND), vlan(10)]],
    ['link two: trunk is a lower link of one already', [upper('one', BOND), upper('two', BOND)]],
    ['"key" must return a whole number', [upper('x', untagged('text', { key: "key: () => '1'," }))]],
    ['needs all of "key", "keyOf" and "receive"', [upper('x', untagged('half', { key: '' }))]],
  ])('is refused before a lab starts: %s', async (text, links) => {
    const lab = labOf([cable(), ...links], {}, 'netns')
    await expect(checkModuleFiles(FEATURES, lab, lab.nodes)).rejects.toThrow(text)
  })
})

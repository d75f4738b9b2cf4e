/** Users' drivers as links of nodes and labs, in virtual time: failover, faults, reloads, and what is refused. */
import { mkdtempSync, readFileSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { checkModuleFiles } from '../../src/lab/file/module-files.ts'
import { withFailedDrivers } from '../../src/lab/inspect/status.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { linkCompliance } from '../../src/lab/sim/testing/link-compliance.ts'
import { cutsHolding } from '../../src/lab/topology/stacked-links.ts'
import { takeOver } from '../../src/node/links/take-over.ts'
import { Wires } from '../../src/node/links/wires.ts'
import { Captures } from '../../src/node/plumbing/captures.ts'
import { configureModule, hasFramesBelow, pushModule } from '../../src/node/plumbing/plumbing.ts'
import { checkNodeFiles } from '../../src/node/process/dry-run.ts'
import { withoutSecrets } from '../../src/node/services/option-effects.ts'
import * as streams from '../../src/stack/checks/index.ts'
import { numberedPacket } from '../../src/stack/checks/testing/packets.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { defineDriver, driverControl } from '../../src/stack/driver/index.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { defineProtocol } from '../../src/stack/inet/custom/define.ts'
import { udpChecksum } from '../../src/stack/inet/wire/udp.ts'
import { OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_UDP } from '../../src/stack/streams/mblk/mblk.ts'
import { pseudoHeaderSum } from '../../src/stack/streams/mblk/segmentation.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { startSimulation } from '../support/sim/simulation.ts'

const BOND = `${PACKAGE_ROOT}docs/examples/modules/bond.ts`
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-drivers-')))
afterAll(() => rmSync(folder, { recursive: true }))
Object.assign(globalThis, { forDrivers: { ...streams, defineDriver, defineProtocol, driverControl } })

let edits = 0
function write(name: string, ...lines: string[]): string {
  const file = join(folder, name)
  const head = 'const { defineDriver, driverControl, freemsg, putnext, M_DATA } = globalThis.forDrivers'
  writeFileSync(file, [head, ...lines].join('\n'))
  utimesSync(file, ++edits, edits)
  return file
}

const PASS = {
  open: 'open: () => null,',
  send: 'send: (mp, _, link) => link.lower[0].send(mp),',
  receive: 'receive: (mp, _from, _, link) => link.deliver(mp),',
}
/** A multiplexor over one link, with `open`, `send` and `receive` on the lines 3, 4 and 5. */
const relay = (name: string, changes: Partial<typeof PASS> = {}): string =>
  write(name, "export default defineDriver({ name: 'relay',", ...Object.values({ ...PASS, ...changes }), '})')

const labOf = (links: unknown[], more: object = {}, mode = 'sim') => {
  const file = { version: 1, name: 'x', ethernet: true, nodes: { a: {}, b: {} }, links, ...more }
  return parseLab('f', JSON.stringify(file), { mode })
}
const leg = (name: string, more: object = {}): object => ({ name, endpoints: ['a', 'b'], ...more })
const trunk = (driver: unknown, lower = ['left', 'right'], more: object = {}): object => ({
  name: 'trunk',
  endpoints: ['a:bond0', 'b:bond0'],
  driver,
  lower,
  ...more,
})
const BONDED = [leg('left'), leg('right'), trunk({ [BOND]: { probeMs: 50 } })]

async function start(links: unknown[], more: object = {}) {
  const simulation = await startSimulation(labOf(links, more), { log: () => {}, isSilent: true })
  onTestFinished(async () => {
    // A simulation reports a failure at its end, also one that a reload has mended.
    await simulation.end().catch(error => expect(error.message).toContain('of the driver relay on bond0 at'))
    for (const node of nodes) expect((await node.close()).arenaWhole).toBe(true)
  })
  const { lab, world } = simulation
  const nodes = [lab.node('a'), lab.node('b')]
  const ping = async (): Promise<string> => {
    await world.until(world.delay(1_000))
    const request = { address: '10.77.2.2', sequence: 1, bytes: 1_000, timeoutMs: 3_000 }
    return (
      await world.until(
        lab
          .node('a')
          .network.ping(request)
          .catch(() => ({ kind: 'error' })),
      )
    ).kind
  }
  return { lab, ping, a: nodes[0]! }
}

const linkOf = (node: Node, name: string) => node.status().links.find(link => link.name === name)!
const driverOf = (node: Node, name: string) =>
  node
    .plumbing()
    .find(stream => stream.name === name)!
    .instances.at(-1)!

describe('the example bond', () => {
  it.each(['cut left', 'cut left from=a', 'cut left from=b'])(
    'carries a transfer through "%s"',
    async cut => {
      const slow = {
        defaults: { node: { services: ['iperf'] }, link: { impair: { rate: '4mbit', delay: '2ms' } } },
      }
      const events = [{ 'at 1s': 'iperf a b for=4s' }, { 'at 2s': cut }]
      const { iperf } = await simulateLab(FEATURES, labOf(BONDED, { ...slow, events, verify: true }), {
        seconds: 8,
      })
      expect(iperf[0]).toMatchObject({ failed: null })
      // The first second alone would give a quarter of the rate.
      expect(iperf[0]!.bitsPerSecond).toBeGreaterThan(2_800_000)
    },
  )

  it('is a link for status, modules, faults and restarts', async () => {
    const { lab, ping, a } = await start(BONDED)
    expect(await ping()).toBe('reply')
    expect(linkOf(a, 'bond0')).toMatchObject({ driver: 'bond', state: 'up', modules: ['ether'], mtu: 1_500 })
    const hint = expect.objectContaining({ hint: expect.stringContaining('the key "driver"') })
    expect(() => pushModule(a.runtime, 'eth0', 'bond')).toThrow(hint)
    expect(() => configureModule(a.runtime, 'bond0', 'bond', {})).toThrow(hint)
    expect(linkOf(a, 'eth0')).toMatchObject({ upper: 'bond0', addresses: [], modules: [] })
    const lower = a.plumbing().find(({ name }) => name === 'eth0')!
    expect([lower.under, hasFramesBelow(lower, 'head')]).toEqual(['bond', true])
    for (const [fault, repair] of [
      [() => lab.setLink('trunk', 'down'), () => lab.setLink('trunk', 'up')],
      [() => lab.impair('trunk', { loss: '100%' }), () => lab.impair('trunk', null)],
      [() => lab.killNode('b'), () => lab.startNode('b')],
    ] as const) {
      await fault()
      expect(await ping()).not.toBe('reply')
      await repair()
      await ping()
      expect(await ping()).toBe('reply')
    }
    pushModule(a.runtime, 'bond0', 'impair', { loss: '100%' })
    expect(await ping()).not.toBe('reply')
  })

  it('follows lower links that close and open again, and has no carrier without them', async () => {
    const { ping, a } = await start(BONDED)
    const { config } = a.links.get('eth0')!
    a.removeLink('eth0')
    expect(await ping()).toBe('reply')
    expect(driverOf(a, 'bond0')).toMatchObject({ settings: { active: 'eth1' }, counters: { failovers: 1 } })
    a.removeLink('eth1')
    expect(linkOf(a, 'bond0').state).toBe('no carrier')
    a.addLink(config)
    expect(await ping()).toBe('reply')
  })

  it('joins two switches, or a switch and a stack', async () => {
    const bonded = (name: string, endpoints: string[]): object[] => [
      { name: `${name}1`, endpoints },
      { name: `${name}2`, endpoints },
      { name, endpoints, driver: { [BOND]: { probeMs: 50 } }, lower: [`${name}1`, `${name}2`] },
    ]
    const links = [...bonded('edge', ['a', 's']), ...bonded('core', ['s', 't']), 'b -- t']
    const nodes = { a: {}, b: {}, s: { kind: 'switch' }, t: { kind: 'switch' } }
    const events = [{ 'at 1s': 'cut edge1' }, { 'at 1s': 'cut core1' }, { 'at 2s': 'ping a b' }]
    const { traffic } = await simulateLab(FEATURES, labOf(links, { nodes, events }), { seconds: 4 })
    const [{ sent, answered }] = traffic as never as [Record<string, number>]
    expect([sent! > 0, answered]).toEqual([true, sent])
    expect(() => labOf([...links, 's -- t'], { nodes })).toThrow('closes a loop')
  })

  it('may be a lower link, and routes lead around it once all its lower links are cut', async () => {
    const inner = { ...trunk(BOND, ['left']), name: 'inner', endpoints: ['a', 'b'] }
    const links = [leg('left'), inner, trunk(BOND, ['inner']), leg('spare', { cost: 5 })]
    const { lab, ping } = await start(links, { routing: 'shortest', ethernet: false })
    lab.setLink('spare', 'down')
    expect(await ping()).toBe('reply')
    lab.setLink('spare', 'up')
    lab.setLink('left', 'down')
    await ping()
    expect(await ping()).toBe('reply')
  })
})

describe('a driver with a mistake', () => {
  it.each([
    ['throws in send', { send: 'send: () => null.oops,' }, 4, /oops/],
    ['throws in receive', { receive: 'receive: () => null.oops,' }, 5, /oops/],
    ['throws in a timer', { open: 'open: link => link.every(10, () => null.oops),' }, 3, /oops/],
    [
      'sends a message twice',
      { send: 'send(mp, _, { lower }) { lower[0].send(mp); lower[0].send(mp) },' },
      4,
      /^send: the message has been/,
    ],
    [
      'frees what it has delivered',
      { receive: 'receive(mp, _from, _, link) { link.deliver(mp); freemsg(mp) },' },
      5,
      /^freemsg: the message has been/,
    ],
  ])('%s: its link stops until a reload', async (what, mistake, line, reason) => {
    const file = relay(`${what}.mjs`, mistake)
    const at = { b: { driver: relay('sound.mjs') } }
    const { ping, a } = await start([leg('left'), trunk(file, ['left'], { at, modules: ['null'] })], {
      verify: true,
    })
    expect(await ping()).not.toBe('reply')
    const failure = { module: 'relay', stream: 'bond0', place: `${file}:${line}`, isStopped: true, count: 1 }
    expect(a.failedModules()).toMatchObject([{ ...failure, reason: expect.stringMatching(reason) }])
    expect(linkOf(a, 'bond0').state).toBe('stopped by the failed driver relay')
    expect(JSON.stringify(a.plumbing())).not.toContain('wrong-packets')

    relay(`${what}.mjs`)
    expect(await a.reloadModules(file)).toMatchObject([{ module: 'relay', restored: 1, instances: 0 }])
    expect(a.failedModules()).toEqual([])
    expect(linkOf(a, 'bond0')).toMatchObject({ state: 'up', modules: ['null', 'ether'] })
    await ping()
    expect(await ping()).toBe('reply')
  })

  it('is refused by a reload if it does not open, and the old version runs on', async () => {
    const file = relay('edited.mjs')
    const { ping, a } = await start([leg('left'), trunk(file, ['left'])])
    relay('edited.mjs', { open: 'open: () => null.oops,' })
    await expect(a.reloadModules(file)).rejects.toThrow(`opening the driver relay, at ${file}:3`)
    await ping()
    expect(await ping()).toBe('reply')
    relay('edited.mjs', { open: "open: link => link.count('new')," })
    expect(await a.reloadModules(file)).toMatchObject([{ instances: 1 }])
    expect(driverOf(a, 'bond0').counters).toMatchObject({ new: 1 })
    expect(await ping()).toBe('reply')
  })

  it('is refused at its definition if it is async or misspelt', () => {
    const parts = { name: 'x', open: () => null, send() {} }
    expect(() => defineDriver({ ...parts, async send() {} })).toThrow('remove "async" from "send"')
    expect(() => defineDriver({ ...parts, recieve() {} } as never)).toThrow('did you mean "receive"')
  })

  it.each([
    ['leaks', () => {}, /^a message given to "receive", .* neither passed on nor freed/, 'arbitrary bytes'],
    ['drops', (mp: streams.Mblk) => streams.freemsg(mp), /no packet arrived/],
    [
      'writes after freeing',
      (mp: streams.Mblk) => {
        const [bytes, rptr] = [mp.bytes as unknown as Uint8Array, mp.rptr]
        streams.freemsg(mp)
        bytes[rptr] = 1
      },
      /the driver writes to freed memory/,
      'arbitrary bytes',
    ],
    [
      'frees twice',
      (mp: streams.Mblk) => [streams.freemsg(mp), streams.freemsg(mp)],
      /drivers.test.ts:\d+: freemsg/,
    ],
  ])('%s: a rule of module check finds it', (_, receive, text, rule = 'two instances') => {
    const driver = defineDriver({
      name: 'x',
      open() {},
      send: (mp, _, link) => link.lower[0]!.send(mp),
      receive,
    })
    expect(linkCompliance(driver).find(({ name }) => name.startsWith(rule))!.run).toThrow(text)
  })
})

describe('a multiplexor', () => {
  type Definition = Parameters<typeof defineDriver>[0]
  const multiplexor = (changes: Partial<Definition>) =>
    defineDriver({
      name: 'x',
      open() {},
      send: (mp, _, link) => link.lower[0]!.send(mp),
      receive: (mp, _from, _, link) => link.deliver(mp),
      ...changes,
    })
  const wrap: Definition['send'] = (mp, _, link) => link.lower[0]!.send(streams.prepend(mp, 4)!)

  function overWire(changes: Partial<Definition>, hasFrames = false) {
    const test = makeTestRuntime()
    const info = multiplexor(changes)
    const link = { mtu: undefined, hasFrames, lower: [{ name: 'w', hasFrames }] }
    const stream = Stream.open(test.runtime, { ...info, open: q => info.open(q, {}, undefined, link) })
    const [near, far] = makeWire({ frames: hasFrames }).map(end => Stream.open(test.runtime, end))
    stream.link(near!, { name: 'w' })
    test.settle()
    onTestFinished(test.finish)
    return { test, stream, far: far! }
  }

  it.each([
    [0, 0, [278]],
    [100, 0, [128, 128, 78]],
    [100, 14, [128, 128, 78]],
  ])('gets complete packets: GSO size %i, link header %i', (gsoSize, header, sizes) => {
    const got: Uint8Array[] = []
    const { test, far } = overWire(
      { receive: (mp, _from, _, link) => void got.push(link.takeBytes(mp).subarray(header)) },
      header > 0,
    )
    const mp = numberedPacket(test.arena, 1, 250)
    const { bytes } = mp.dblk
    const sum = pseudoHeaderSum(bytes, mp.rptr, 17, 258)
    bytes.set([sum >> 8, sum], mp.rptr + 26)
    mp.rptr -= header
    bytes.fill(0, mp.rptr, mp.rptr + header)
    const offload = OFFLOAD_CSUM_NEEDED | (gsoSize && OFFLOAD_GSO_UDP)
    far.putmsg(Object.assign(mp, { offload, gsoSize, csumStart: header + 20, csumOffset: 6 }))
    test.settle()
    expect(got.map(packet => [packet.length, udpChecksum(packet, 0)])).toEqual(sizes.map(size => [size, 0]))
  })

  it('is warned once of packets that are too long, and logs the loss of a lower link', () => {
    const { test, stream, far } = overWire({ send: wrap })
    for (const bytes of [1_468, 1_472, 1_472]) stream.putmsg(numberedPacket(test.arena, 1, bytes))
    far.close()
    test.settle()
    expect(stream.driver.counters!(stream.bottom.state)).toMatchObject({ 'dropped-lower-size': 2 })
    expect(test.events).toMatchObject([
      { name: 'link.oversized', text: expect.stringMatching(/4 bytes too long for w .*"overhead" is 0/) },
      { name: 'link.lower-down', text: expect.stringContaining('its lower link w is down') },
    ])
  })

  it.each<[RegExp, string, Partial<Definition>, object?]>([
    [/^the driver x .* 4 bytes too long.*"overhead"/, 'packets of the full', { send: wrap }],
    [/4 bytes too long/, 'packets of the full', { send: wrap }, { ethernet: true, transparent: false }],
    [/4 bytes longer.*transparent/, 'two instances', { send: wrap, overhead: 4 }],
    [/^a message given to "send"/, 'lower links may', { send() {} }],
    [
      /starts at mp\.rptr, not at 0/,
      'M_FLUSH',
      {
        send(mp) {
          const out = streams.prepend(mp, 4)!
          streams.bytes(out).set([1, 2, 3, 4])
          streams.freemsg(out)
        },
      },
    ],
  ])('fails module check with %s', (text, rule, changes, options = {}) => {
    const rules = linkCompliance(multiplexor(changes), options)
    expect(rules.find(({ name }) => name.startsWith(rule))!.run).toThrow(text)
  })
})

describe('a node file', () => {
  const wire = (name: string, more: object = {}): object => ({ name, driver: 'wire', wire: name, ...more })
  const own = (more: object = {}): object => ({ name: 'up', driver: BOND, lower: ['w'], ...more })
  const configOf = (links: object[], more: object = {}) =>
    checkNodeConfig({ version: 1, name: 'n', links, ...more })
  const open = async (links: object[], more: object = {}): Promise<Node> => {
    const node = await Node.start(configOf(links, more), { shim: null, wires: new Wires() })
    onTestFinished(async () => expect((await node.close()).arenaWhole).toBe(true))
    return node
  }

  it.each([
    [[wire('w', { driver: 'wirw' })], 'did you mean "wire"'],
    [[{ name: 'w', driver: 'bond' }], 'or a driver of your own: name its file'],
    [[own()], 'there is no link named w'],
    [[own(), wire('w')], 'list the link w before up'],
    [[own({ lower: ['up'] })], 'cannot be its own lower link'],
    [[wire('w'), own({ lower: ['w', 'w'] })], 'w is a lower link of up already'],
    [[wire('w', { addresses: ['10.0.0.1/24'] }), own()], 'move "addresses" to up'],
    [[wire('w'), own({ dhcp: true })], 'needs a link with {ethernet: true}'],
    [[wire('w'), own()], 'route over up', { routes: [{ to: 'default', link: 'w' }] }],
    [[wire('w'), own()], 'runs in one thread', { processors: 2 }],
  ])('is refused: %j', (links, text, more?: object) => {
    expect(() => configOf(links, more)).toThrow(text)
  })

  it.each([
    [[own({ lower: [] })], 'is a multiplexor: name the links'],
    [[wire('w'), own({ driver: { [BOND]: { probMs: 1 } } })], 'did you mean "probeMs"'],
    [[wire('w'), own({ driver: { impair: {} } })], 'is a module, not a driver'],
    [[wire('w'), own({ driver: { nosuch: {} } })], 'no driver named "nosuch"'],
  ])('is refused by a dry run and at the start: %j', async (links, text) => {
    await expect(checkNodeFiles(FEATURES, configOf(links), '/')).rejects.toThrow(text)
    await expect(open(links)).rejects.toThrow(text)
  })

  it('takes a plain DriverInfo by name, with autopush, and refuses settings that it ignores', async () => {
    const file = write(
      'plain.mjs',
      "export default { driver: true, name: 'plain', hiwat: 1, lowat: 0, open: (q, options) => options, close() {},",
      'read: { put: putnext }, write: { put: (q, mp) => driverControl(q, mp, q.state) } }',
    )
    const link = { name: 'p', driver: { plain: { mtu: 1_300, capabilities: 0, up: true } } }
    const node = await open([link], { modules: [file], autopush: { plain: ['null'] } })
    expect(linkOf(node, 'p')).toMatchObject({ driver: 'plain', state: 'up', modules: ['null'] })
    expect(node.network.describe()).toMatchObject({ interfaces: [{}, { name: 'p', mtu: 1_300 }] })
    await expect(open([{ ...link, mtu: 1_400 }], { modules: [file] })).rejects.toThrow(
      'MTU of 1300, not 1400',
    )
    await expect(open([{ ...link, ethernet: true }], { modules: [file] })).rejects.toThrow(
      'carries IP packets',
    )
  })

  it('refuses a misspelt driver under autopush, and reports an unknown one in the verdict', async () => {
    await expect(open([], { autopush: { tpc: ['null'] } })).rejects.toMatchObject({
      message: expect.stringContaining('no driver is named "tpc"'),
      hint: 'did you mean "tcp"?',
    })
    const hello = write(
      'hello.mjs',
      'const { defineProtocol } = globalThis.forDrivers',
      "export default defineProtocol({ name: 'hello', over: { ip: 253 }, start: () => ({ input() {} }) })",
    )
    const withoutStreams = ['serial', 'impair', 'hello']
    const autopush = Object.fromEntries([...withoutStreams, 'tap'].map(name => [name, ['null']]))
    const { runtime } = await open([], { modules: [hello], autopush })
    const places = runtime.deviations.read().deviations.map(({ place }) => place)
    expect(places.toSorted()).toEqual(withoutStreams.map(name => `autopush.${name}`).toSorted())
  })

  it('hides the secrets among the options, as written and as checked', () => {
    const links = [wire('w'), own({ driver: { [BOND]: { password: 'hunter2', key: 424242, user: 'me' } } })]
    for (const config of [{ links }, configOf(links)]) {
      const text = JSON.stringify(withoutSecrets(FEATURES, config))
      expect(text).toContain('{"password":"(secret)","key":"(secret)","user":"me"}')
    }
  })

  it('that asks for signed code does not run an unsigned driver', async () => {
    const file = write('unsigned.mjs', 'globalThis.forDrivers.hasRun = true')
    const key = Buffer.concat([Buffer.from('Ed'), Buffer.alloc(40, 7)]).toString('base64')
    const signed = { modules: { trusted: [key], versions: join(folder, 'versions.json') } }
    const links = [wire('w'), own({ driver: file })]
    await expect(checkNodeFiles(FEATURES, configOf(links, signed), '/')).rejects.toThrow(
      /unsigned.mjs.* sign/,
    )
    await expect(open(links, signed)).rejects.toThrow(/unsigned.mjs.* sign/)
    expect(globalThis).not.toHaveProperty('forDrivers.hasRun')
  })

  it('has the MTU of each driver in its status, and captures below IP by default', async () => {
    const inner = own({ name: 'inner' })
    const node = await open([
      wire('w', { mtu: 1_300 }),
      wire('v', { wire: 'w', mtu: 1_300 }),
      inner,
      own({ lower: ['inner', 'v'] }),
    ])
    expect([linkOf(node, 'inner').mtu, linkOf(node, 'up').mtu]).toEqual([1_300, 1_300])
    const capture = await new Captures(node).start({ file: join(folder, 'a.pcapng') })
    capture.end()
    await capture.done
    expect(capture.at).toBe('up')
  })

  it('is refused at the start if a lower link has "ether" or two bonds, or the MTU does not fit', async () => {
    const framed = [wire('w', { ethernet: true, modules: ['ether'] }), own({ ethernet: true })]
    await expect(open(framed)).rejects.toThrow('remove "ether" from its modules')
    await expect(open([wire('w'), own(), own({ name: 'two' })])).rejects.toThrow(
      'w is a lower link of up already',
    )
    await expect(open([wire('w'), own({ mtu: 9_000 })])).rejects.toThrow('MTU of 1500, not 9000')
  })

  it('may change while the node runs: a link becomes a lower link, and a plain one again', async () => {
    const bonded = [wire('w'), wire('v'), own({ driver: 'bond', addresses: ['10.0.0.1/24'] })]
    const node = await open(bonded, { modules: [BOND] })
    const uppers = () =>
      node.plumbing().flatMap(({ name, under }) => (/^(w|v|up)$/.test(name) ? `${name} ${under}` : []))
    takeOver(
      node,
      configOf([wire('w'), wire('v'), own({ driver: 'bond', lower: ['v'] })], { modules: [BOND] }),
      ['up'],
    )
    expect(uppers()).toEqual(['w ip', 'v bond', 'up ip'])
    takeOver(node, configOf([wire('w'), wire('v')]), [])
    expect(uppers()).toEqual(['w ip', 'v ip'])
  })
})

describe('a lab file', () => {
  it.each([
    [[trunk(BOND, ['left']), leg('left')], 'list the link left before trunk'],
    [[leg('left'), trunk(BOND, ['lefd'])], 'did you mean "left"'],
    [[leg('left'), trunk(BOND, ['left', 'left'])], 'is a lower link of trunk already'],
    [[leg('left', { cost: 2 }), trunk(BOND, ['left'])], 'move its "cost" or "mac" to trunk'],
    [[leg('left'), trunk(undefined, ['left'])], 'the end at a needs a "driver"'],
    [[leg('left'), trunk('bond', ['left'])], 'no driver named "bond"'],
    [BONDED, 'add "ethernet: true"', { ethernet: false }],
    [BONDED, 'b is of kind linux', { nodes: { a: {}, b: { kind: 'linux' } } }],
    [BONDED, 'a needs "processors: 1"', { nodes: { a: { processors: 2 }, b: {} } }],
  ])('is refused: %j', (links, text, more?: object) => {
    expect(() => labOf(links, more, 'netns')).toThrow(text)
  })

  it.each([
    [['trunk'], 'left', ['trunk']],
    [['left', 'right'], 'trunk', ['left', 'right']],
    [['left'], 'trunk', []],
    [['left'], 'right', []],
  ])('with %j cut, %s is held down by %j', (cut, link, holding) => {
    expect(cutsHolding(labOf(BONDED), cut, link)).toEqual(holding)
  })

  it('has a link down whose driver has failed', () => {
    const lab = labOf(BONDED)
    const links = lab.links.map(({ name, ends }) => ({
      name,
      state: 'up',
      ends: ends.map(end => `${end.node}:${end.interface}`),
    }))
    const failure = { node: 'b', stream: 'bond0', kind: 'driver' }
    const shown = withFailedDrivers(lab, links as never, [failure as never])
    expect(shown.map(({ state }) => state)).toEqual(['up', 'up', 'down'])
  })

  it('has its drivers checked before a node starts', async () => {
    const lab = labOf([leg('left'), trunk({ [BOND]: { probeMs: 'often' } }, ['left'])], {}, 'netns')
    await expect(checkModuleFiles(FEATURES, lab, lab.nodes)).rejects.toThrow(
      'link trunk: bond: "probeMs" must be',
    )
  })

  it("of the manual runs in one process's virtual time", async () => {
    const text = `${readFileSync(BOND.replace('.ts', '.yaml'), 'utf8')}expect: [ignored]\nevents: [at 1s: cut left, at 2s: ping host n2]`
    const lab = parseLab('f', text, { mode: 'sim', directory: join(BOND, '..') })
    const [{ sent, answered }] = (await simulateLab(FEATURES, lab, { seconds: 4 })).traffic as never as [
      Record<string, number>,
    ]
    expect([sent! > 0, answered]).toEqual([true, sent])
  })
})

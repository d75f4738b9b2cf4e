/** docs/examples/modules/babel.ts in virtual time. test/lab/routing-protocols.test.ts runs it in real time, and with BIRD. */
import { expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { readLab } from '../../src/entry/lab.ts'
import { checkNodeConfig, type Node } from '../../src/entry/node.ts'
import { startLab, World } from '../../src/entry/sim.ts'
import { defineProtocol, type ProtocolPort } from '../../src/entry/transport.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'

const BABEL = `${PACKAGE_ROOT}docs/examples/modules/babel.ts`
const LAB = `${PACKAGE_ROOT}docs/examples/modules/babel.yaml`

interface ShownRoute {
  readonly prefix: string
  readonly interface: string
  readonly gateway?: string
  readonly type?: string
  readonly owner?: string
}

const learned = (node: Node): ShownRoute[] =>
  (node.network.describe() as { routes: ShownRoute[] }).routes.filter(({ owner }) => owner === 'babel')
const routeTo = (node: Node, prefix: string) => learned(node).find(route => route.prefix === prefix)

async function ping(world: World, node: Node, address: string): Promise<string> {
  return (await world.until(node.network.ping({ address, sequence: 1, bytes: 8, timeoutMs: 500 }))).kind
}

/** Each link is named after the node at its other end. */
async function labOf(pairs: readonly string[], keys: object = {}) {
  const nodes = Object.fromEntries(pairs.flatMap(pair => [...pair].map(name => [name, {}])))
  const links = pairs.map(([a, b]) => ({ endpoints: [`${a}:${b}`, `${b}:${a}`], impair: { delay: '20ms' } }))
  const started = await startLab({ routing: 'none', modules: [BABEL], nodes, links, ...keys })
  onTestFinished(async () => void (await started.world.end()))
  await started.world.run(5_000)
  return started
}

it('its lab loses three seconds of pings after the cut', async () => {
  const { traffic } = await simulateLab(FEATURES, readLab(LAB, { mode: 'sim' }), {})
  expect(traffic[0]).toMatchObject({ sent: 151, answered: 121 })
})

it.each([false, true])('goes around a cut and back, with ethernet: %s', async ethernet => {
  const { world, lab } = await labOf(['ab', 'bc', 'ac'], { ethernet })
  async function expectWay(link: string): Promise<void> {
    await world.run(6_000)
    for (const prefix of ['10.77.3.2/32', 'fd77:3::2/128']) {
      expect(routeTo(lab.node('a'), prefix)?.interface).toBe(link)
      expect(await ping(world, lab.node('a'), prefix.split('/')[0]!)).toBe('reply')
    }
  }
  await expectWay('c')
  await lab.happen('cut a--c from=a')
  await expectWay('b')
  await lab.happen('join a--c')
  await expectWay('c')
})

it('crosses a segment', async () => {
  const links = [{ segment: 'lan', members: ['a', 'b', 'c'] }, 'c -- d']
  const { world, lab } = await labOf(['ab', 'cd'], { links })
  for (const address of ['10.77.4.2', 'fd77:4::2'])
    expect(await ping(world, lab.node('a'), address)).toBe('reply')
})

it('makes no loop while a prefix goes, holds it as a blackhole, and then forgets it', async () => {
  const { world, lab } = await labOf(['ab', 'bc', 'cd', 'db'])
  const PREFIX = '10.77.1.2/32'
  expect(routeTo(lab.node('d'), PREFIX)?.interface).toBe('b')
  await lab.happen('kill a')
  const types = new Set<string | undefined>()
  for (let ms = 0; ms < 10_000; ms += 20) {
    await world.run(20)
    const next = (name: string) => routeTo(lab.node(name), PREFIX)?.interface
    // c and d only ever learn it through b.
    expect(['a', 'lo', undefined]).toContain(next('b'))
    expect([next('c'), next('d')]).not.toEqual(['d', 'c'])
    types.add(routeTo(lab.node('d'), PREFIX)?.type)
  }
  expect(types).toContain('blackhole')
  expect([...'bcd'].flatMap(name => routeTo(lab.node(name), PREFIX) ?? [])).toEqual([])
})

it('retracts its routes when it stops', async () => {
  const { world, lab } = await labOf(['ab', 'bc'])
  await world.until(lab.stopNode('a'))
  await world.run(100)
  expect(routeTo(lab.node('c'), '10.77.1.2/32')?.type).toBe('blackhole')
})

function pair() {
  const world = new World({ seed: 1 })
  onTestFinished(async () => void (await world.end()))
  const start = (host: number, keys: object): Promise<Node> => {
    const links = [
      { name: 'eth0', driver: 'wire', wire: 'lan', ethernet: true, addresses: [`fe80::${host}/64`] },
      { name: 'own', driver: 'wire', wire: `self.h${host}`, addresses: [`10.9.0.${host}/32`] },
    ]
    return world.start(checkNodeConfig({ version: 1, name: `h${host}`, links, ...keys }))
  }
  return { world, start }
}

it('RFC 9229: routes IPv4 over a link that has only link-local addresses', async () => {
  const { world, start } = pair()
  const a = await start(1, { modules: [BABEL] })
  await start(2, { modules: [BABEL], protocols: { babel: { announce: ['10.8.255.1/17'] } } })
  await world.run(5_000)
  expect(learned(a).map(({ prefix, gateway }) => `${prefix} ${gateway}`)).toEqual([
    '10.9.0.2/32 fe80::2',
    '10.8.128.0/17 fe80::2',
  ])
  expect(await ping(world, a, '10.9.0.2')).toBe('reply')
})

it('survives a neighbour whose TLVs have random contents', async () => {
  const { world, start } = pair()
  const router = await start(1, { modules: [BABEL] })
  let port!: ProtocolPort
  defineProtocol({
    name: 'random',
    over: { udp: 6696 },
    start(given) {
      port = given
      return { input() {} }
    },
  }).install((await start(2, {})).runtime)
  await world.run(3_000)
  const random = new Prng(1)
  const pick = <Item>(...items: Item[]): Item => items[random.below(items.length)]!
  const noise = (length: number) => Array.from({ length }, () => pick(0, 0xff, random.below(256)))
  const address = () => [
    ...pick([], [0xfe, 0x80], [0xfe, 0x90], [0xff], [224], [...Array(10).fill(0), 255, 255]),
    ...noise(16),
  ]
  function tlv(): number[] {
    const [encoding, bits] = pick([1, 32], [2, 128], [3, 64], [4, 32], [random.below(6), random.below(130)])
    const bytes = address().slice(0, Math.ceil(bits! / 8))
    const [type, ...body] = pick(
      [6, ...noise(10)],
      [7, encoding!, 0, ...bytes],
      [8, encoding!, ...noise(1), bits!, pick(0, 0, 2), 0, 100, ...noise(4), ...bytes],
      [10, encoding!, bits!, ...noise(12), ...bytes],
      [random.below(12), ...noise(random.below(20))],
    )
    return [type!, body.length, ...body]
  }
  const HELLO_AND_IHU = [4, 6, 0, 0, 0, 1, 0, 100, 5, 6, 0, 0, 0, 96, 0, 100]
  let most = 0
  for (let i = 0; i < 400; i++) {
    const body = [...Array.from({ length: 12 }, tlv).flat(), ...HELLO_AND_IHU]
    port.send(
      port.pathTo('fe80::1', { link: 'eth0' }),
      Buffer.of(42, 2, body.length >> 8, body.length, ...body),
    )
    await world.run(100)
    most = Math.max(most, learned(router).length)
  }
  expect(router.failedModules()).toEqual([])
  expect(most).toBeGreaterThan(5)
})

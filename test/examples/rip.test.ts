/** docs/examples/modules/rip.ts in virtual time. test/lab/routing-protocols.test.ts runs it in real time, and with BIRD. */
import { expect, it, onTestFinished } from 'vitest'
import { startLab } from '../../src/entry/sim.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'

const ADDRESSES_OF_C = ['10.77.3.2', 'fd77:3::2']
/** Six intervals until a route expires, one until its successor is heard, and one to spare. */
const SETTLE_MS = 8 * 30_000

/** Each link is named after the node at its other end. */
async function triangle(ethernet: boolean) {
  const { world, lab } = await startLab({
    ethernet,
    routing: 'none',
    modules: [`${PACKAGE_ROOT}docs/examples/modules/rip.ts`],
    nodes: { a: {}, b: {}, c: {} },
    links: ['a:b -- b:a', 'b:c -- c:b', 'a:c -- c:a'],
  })
  onTestFinished(async () => void (await world.end()))
  const linksToC = (node: string) =>
    (lab.node(node).network.describe() as { routes: { prefix: string; interface: string }[] }).routes
      .filter(({ prefix }) => ADDRESSES_OF_C.includes(prefix.split('/')[0]!))
      .map(route => route.interface)
  return { world, lab, linksToC }
}

it.each([false, true])('goes around a cut and back, with ethernet: %s', async ethernet => {
  const { world, lab, linksToC } = await triangle(ethernet)
  async function expectWay(link: string, afterMs: number): Promise<void> {
    await world.run(afterMs)
    expect(linksToC('a')).toEqual([link, link])
    for (const address of ADDRESSES_OF_C) {
      const ping = lab.node('a').network.ping({ address, sequence: 1, bytes: 8, timeoutMs: 500 })
      expect((await world.until(ping)).kind).toBe('reply')
    }
  }
  await expectWay('c', 5_000)
  await lab.happen('cut a--c')
  await expectWay('b', SETTLE_MS)
  await lab.happen('join a--c')
  await expectWay('c', SETTLE_MS)
})

it('forgets a node that has died', async () => {
  const { world, lab, linksToC } = await triangle(false)
  await world.run(5_000)
  await lab.happen('kill c')
  await world.run(2 * SETTLE_MS)
  expect([...linksToC('a'), ...linksToC('b')]).toEqual([])
})

// @module-tag long
import { expect, it, vi } from 'vitest'
import { startLab } from '../../entry/sim.ts'
import { numberedPacket } from '../../stack/checks/testing/packets.ts'
import { destination, UdpEndpoint } from '../../stack/socket/endpoint.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'

const linkWith = (impair: object) => ({ links: [{ endpoints: ['a', 'b'], impair }] })
const EVENT = 'impair a--b delay=100ms'

it.each([
  ['its rate', linkWith({ delay: '100ms', rate: '1gbit' }), null],
  ['no rate', linkWith({ delay: '100ms' }), null],
  ['an event', { links: ['a -- b'], events: [{ 'at 0s': EVENT }] }, EVENT],
])(
  'a lab’s link of 100 ms with %s loses none of the full packets that fill it at 1 Gbit/s',
  async (_, file, event) => {
    const { world, lab } = await startLab({ nodes: { a: {}, b: {} }, ...file })
    if (event !== null) await lab.happen(event)
    const { runtime } = lab.node('a')
    const [sender, receiver] = [UdpEndpoint.open(runtime), UdpEndpoint.open(lab.node('b').runtime)]
    await world.until(receiver.bind('0.0.0.0', 9))
    const to = destination(lab.node('a').hosts['b']![0]!, 9)
    let received = 0
    receiver.onMessage = mp => {
      received++
      freemsg(mp)
    }
    for (let ms = 0; ms < 110; ms++) {
      for (let i = 0; i < 83; i++) sender.sendTo(numberedPacket(runtime.arena, i, 1_400), to)
      await world.run(1)
    }
    await world.run(200)
    expect(received).toBe(110 * 83)
    await world.end()
  },
)

it('happen() plays the events of mode sim, and ends them after "for="', async () => {
  const { world, lab } = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] })
  const aheadMs = (): number => world.machine('a').wallMs() - world.machine('b').wallMs()
  await lab.happen('clock a wall=5s for=1s')
  await world.run(999)
  expect(aheadMs()).toBe(5_000)
  await world.run(2)
  expect(aheadMs()).toBe(0)
  await expect(lab.happen('kill a for=1s')).rejects.toMatchObject({ code: 'ERR_NOT_SUPPORTED' })
  const losePower = vi.spyOn(world.machine('a').disk, 'losePower')
  await lab.happen('power-off a')
  expect([losePower.mock.calls.length, lab.names]).toEqual([1, ['b']])
  await world.end()
})

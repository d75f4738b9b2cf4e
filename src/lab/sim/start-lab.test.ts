import { expect, it } from 'vitest'
import { destination, UdpEndpoint } from '../../stack/socket/endpoint.ts'
import { freemsg } from '../../stack/streams/index.ts'
import { numberedPacket } from '../../stack/streams/testing/index.ts'
import { startLab } from './start-lab.ts'

it('a lab’s link of 1 Gbit/s and 100 ms loses none of the full packets that fill it', async () => {
  const { world, lab } = await startLab({
    nodes: { a: {}, b: {} },
    links: [{ endpoints: ['a', 'b'], impair: { delay: '100ms', rate: '1gbit' } }],
  })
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
})

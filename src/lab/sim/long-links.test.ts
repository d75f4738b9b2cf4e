import { expect, it } from 'vitest'
import { startLab } from '../../entry/sim.ts'
import { createSocket } from '../../stack/socket/index.ts'

it("a delay that a program sets holds more packets than the sender's arena, and keeps them intact", async () => {
  const { world, lab } = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] })
  lab.impair('a--b', { delay: '100ms' })
  const arrived: number[] = []
  createSocket(world.node('b'), 'udp4', data => arrived.push(data.readUInt16BE(1_398))).bind(7_000)
  const sender = createSocket(world.node('a'), 'udp4')
  const numbers = Array.from({ length: 2_400 }, (_, number) => number)
  for (const number of numbers) {
    if (number % 40 === 0) await world.run(1)
    const data = Buffer.alloc(1_400)
    data.writeUInt16BE(number, 1_398)
    sender.send(data, 7_000, '10.77.2.2')
  }
  await world.run(200)
  expect(arrived).toEqual(numbers)
  await world.end()
})

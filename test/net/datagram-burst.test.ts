import { once } from 'node:events'
import { expect, it } from 'vitest'
import { startLab } from '../../src/entry/sim.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'

it('a loop that awaits each datagram gets a whole burst, at the same virtual time', async () => {
  const { world, lab } = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] })
  const [sender, receiver] = [createSocket(lab.node('b'), 'udp4'), createSocket(lab.node('b'), 'udp4')]
  const times = new Set<number>()
  const receive = async (): Promise<string> => {
    await once(receiver.bind(7_000), 'listening')
    for (const text of 'abcd') sender.send(text, 7_000, '127.0.0.1')
    let all = ''
    while (all.length < 4) {
      all += (await once(receiver, 'message'))[0]
      times.add(world.nowMs)
    }
    return all
  }
  try {
    expect([await world.until(receive(), 10_000), times.size]).toEqual(['abcd', 1])
  } finally {
    sender.close()
    receiver.close()
    await world.until(lab.close())
  }
})

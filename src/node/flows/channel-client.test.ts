import { once } from 'node:events'
import { Duplex } from 'node:stream'
import { describe, expect, it, vi } from 'vitest'
import type { OpenCommand } from './channel.ts'
import { CHANNEL_TIMEOUT_MS, ChannelClient } from './channel-client.ts'
import { ChannelServer } from './channel-server.ts'
import type { ReceivedFlow, SinkOrder } from './orders.ts'

const settings = {
  ...{ transport: 'tcp', bitsPerSecond: 0, datagramBytes: 0, isPoisson: false, dscp: 0, windowBytes: 0 },
  ...{ congestion: null, warmupUs: 0, countsFromHandshake: false },
}
const order: SinkOrder = { settings, beginUs: 0, port: 1, forUs: null, isBorrowed: false }
const SINK: OpenCommand = { op: 'sink', zeroUs: 0, order }

function carriers(): readonly [Duplex, Duplex] {
  const side = (other: 0 | 1): Duplex =>
    new Duplex({
      read() {},
      write(chunk, _encoding, done) {
        both[other].push(chunk)
        done()
      },
    }).on('close', () => both[other].destroy())
  const both = [side(1), side(0)] as const
  return both
}

/** A channel to sinks that give one record when they are closed. */
function connected() {
  const [near, far] = carriers()
  const closed: number[] = []
  new ChannelServer(far, () => ({
    openSource: () => Promise.reject(new Error('no source')),
    async openSink({ port }, onFlow) {
      const close = async (): Promise<void> => {
        closed.push(port)
        onFlow({ id: port } as ReceivedFlow)
      }
      return { done: new Promise(() => {}), drain: async () => {}, close }
    },
  }))
  return { client: new ChannelClient(near, 'b', () => {}), far, closed }
}

describe('flows/channel', () => {
  it('gives each end its own records before its close resolves', async () => {
    const { client } = connected()
    const ids: number[][] = [[], []]
    const open = (i: number) =>
      client.open({ ...SINK, order: { ...order, port: i + 1 } }, ({ id }) => ids[i]!.push(id))
    for (const sink of await Promise.all([open(0), open(1)])) await Promise.all([sink.close(), sink.close()])
    expect(ids).toEqual([[1], [2]])
  })

  it('closes the ends when the channel ends, and fails those who wait for them', async () => {
    const { client, far, closed } = connected()
    const sink = await client.open(SINK, () => {})
    far.destroy()
    await expect(sink.done).rejects.toThrow('b has gone')
    await vi.waitFor(() => expect(closed).toEqual([1]))
  })

  it('refuses a wrong order and an endless schedule, and stays open', async () => {
    const { client } = connected()
    const open = (command: object) => client.open({ ...SINK, ...command }, () => {})
    await expect(open({ order: { ...order, port: 0 } })).rejects.toThrow(/^order.port: /)
    const schedule = { seed: 1, pairs: [[0, 0]], count: null, gapUs: 0, isPoisson: false, forUs: 1, sizes: 8 }
    const source = {
      settings,
      beginUs: 0,
      port: 1,
      schedule,
      sender: 0,
      addresses: ['a'],
      capBitsPerSecond: 0,
    }
    await expect(open({ op: 'source', order: source })).rejects.toThrow('at most 1000000 flows')
    await open({})
  })

  it('ends at a line without an end', async () => {
    const { far } = connected()
    far.push('x'.repeat(2 ** 24 + 1))
    await once(far, 'close')
    expect(far.destroyed).toBe(true)
  })

  it('gives up on a node that does not answer', async () => {
    vi.useFakeTimers()
    try {
      const opening = new ChannelClient(carriers()[0], 'b', () => {}).open(SINK, () => {})
      vi.advanceTimersByTime(CHANNEL_TIMEOUT_MS)
      await expect(opening).rejects.toThrow('b has not answered for 30 s: is it paused?')
    } finally {
      vi.useRealTimers()
    }
  })
})

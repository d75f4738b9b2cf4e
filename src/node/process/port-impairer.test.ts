import { Duplex } from 'node:stream'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { CLEAR_DIRECTION, type PortDirection } from './port-faults.ts'
import { PortImpairer } from './port-impairer.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms)

function connection(first: Partial<PortDirection>) {
  const way = { ...CLEAR_DIRECTION, ...first }
  const entrance = new PortImpairer(() => ({ in: way, out: way }))
  const client = new Duplex({ read() {}, write: (_data, _encoding, done) => done() })
  const seen = { hasArrived: false, bytes: 0, end: '' }
  entrance.admit(client, inner => {
    seen.hasArrived = true
    inner.on('data', data => (seen.bytes += data.length))
    inner.on('end', () => (seen.end = 'end')).on('error', () => (seen.end = 'reset'))
  })
  return { way, entrance, client, seen }
}

it.each(['end', 'reset'])('delays data, and then the %s', async end => {
  const { client, seen } = connection({ delayMs: 100 })
  client.push('abc')
  await pass(10)
  if (end === 'end') client.push(null)
  else client.destroy(new Error('reset'))
  await pass(85)
  expect(seen).toMatchObject({ bytes: 0, end: '' })
  await pass(10)
  expect(seen).toMatchObject({ bytes: 3, end: '' })
  await pass(10)
  expect(seen.end).toBe(end)
})

it('keeps a client from the node during silence, holds a bounded amount, and loses nothing', async () => {
  const { way, client, seen } = connection({ loss: 1 })
  for (let i = 0; i < 64; i++) client.push(Buffer.alloc(1 << 16))
  await pass(10_000)
  expect(seen.hasArrived).toBe(false)
  expect(client.readableLength).toBeGreaterThan(2 << 20)
  way.loss = 0.3
  await pass(1_000_000)
  expect(seen.bytes).toBe(4 << 20)
})

it('keeps to a rate', async () => {
  const { client, seen } = connection({ bitsPerSecond: 800_000 })
  client.push(Buffer.alloc(500_000))
  await pass(2_000)
  expect(seen.bytes / 200_000).toBeCloseTo(0.96, 1)
})

it('loses datagrams for good, and delays the others', async () => {
  const { way, entrance } = connection({ loss: 1, delayMs: 50 })
  const arrived: string[] = []
  entrance.pass('in', 1, () => arrived.push('lost'))
  way.loss = 0
  entrance.pass('in', 1, () => arrived.push('late'))
  await pass(45)
  expect(arrived).toEqual([])
  await pass(10)
  expect(arrived).toEqual(['late'])
})

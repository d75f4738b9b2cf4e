// @module-tag short
/** A congestion control of a program's own, on whole stacks. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { TcpSampler } from '../../src/stack/inet/tcp/sampler.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { messageFrom } from '../../src/stack/streams/mblk/pullup.ts'
import {
  type CongestionControl,
  type CongestionFlow,
  cubic,
  defineCongestionControl,
  registerCongestionControl,
} from '../../src/stack/transport/congestion/index.ts'
import { TcpStacks } from './stacks.ts'

function begin(pacingRate: number) {
  const t = new TcpStacks('wire')
  onTestFinished(() => t.finish())
  const { runtime } = t.client
  registerCongestionControl(runtime, {
    name: 'mine',
    ownsWindow: true,
    ack: flow => (flow.pacingRate = pacingRate),
  })
  const write = (c: TcpConnection): void => {
    c.putmsg(messageFrom(runtime.arena, new Uint8Array(5_000), 0, 5_000, 'edge')!)
    t.pass(100)
  }
  return { t, runtime, write }
}

it('is known to one stack, is chosen on a live connection, and shows its name and rate', () => {
  const { t, runtime, write } = begin(1e6)
  const { client, server } = t.pair()
  expect(() => server.set({ congestion: 'mine' })).toThrow(/has to be cubic/)
  expect(() => registerCongestionControl(runtime, cubic)).toThrow(/built in/)
  write(client)
  client.set({ congestion: 'mine' })
  write(client)
  const shown = { congestion: 'mine', pacingRate: 1e6 }
  expect(client.info()).toMatchObject(shown)
  expect(TcpSampler.forRuntime(runtime)!.read().samples).toMatchObject([shown])
  client.set({ congestion: 'reno' })
  expect(client.info()).toMatchObject({ congestion: 'newreno', pacingRate: 0 })
})

it('logs one fault in a second, with its reason', () => {
  const { t, runtime, write } = begin(Number.NaN)
  const event = vi.spyOn(runtime, 'event').mockReturnValue()
  t.listen()
  for (let i = 0; i < 3; i++) {
    const client = TcpConnection.connect(runtime, {
      address: t.server.address,
      port: 7_000,
      settings: { congestion: 'mine' },
    })
    write(client)
    expect(client.info()).toMatchObject({ congestion: 'cubic' })
  }
  expect(event.mock.calls.filter(([, name]) => name === 'tcp.congestion-fault')).toEqual([
    ['warn', 'tcp.congestion-fault', expect.stringContaining('mine failed in ack: pacingRate is NaN')],
  ])
})

it.each<[string, (kept: CongestionFlow[]) => Pick<CongestionControl, 'ack'>]>([
  ['failed in ack: Cannot read', () => ({ ack: flow => (flow.state as { a: number }).a })],
  ['failed in ack: cwnd is NaN', () => ({ ack: flow => (flow.cwnd = Number.NaN) })],
  ['failed in ack: ack returned a Promise', () => ({ ack: () => Promise.reject(new Error('late')) })],
  ['set its window while none of its functions ran', kept => ({ ack: flow => kept.push(flow) })],
])('is listed with its line until it is registered again, if it %s', (reason, hooks) => {
  const { t, runtime, write } = begin(0)
  vi.spyOn(runtime, 'event').mockReturnValue()
  const kept: CongestionFlow[] = []
  const control = defineCongestionControl({ name: 'mine', ownsWindow: true, ...hooks(kept) })
  registerCongestionControl(runtime, control)
  const { client } = t.pair()
  client.set({ congestion: 'mine' })
  write(client)
  for (const flow of kept) flow.cwnd = 50_000
  write(client)
  expect(client.info()).toMatchObject({ congestion: 'cubic' })
  const place = expect.stringMatching(/test\/tcp\/congestion\.test\.ts:\d+$/)
  expect(runtime.failures.list()).toMatchObject([
    { module: 'mine', stream: 'tcp', reason: expect.stringContaining(reason), place },
  ])
  registerCongestionControl(runtime, control)
  expect(runtime.failures.list()).toEqual([])
})

it.each([
  [null, /needs a name/],
  [{ name: 'x' }, /needs ssthresh/],
  [{ ...cubic, onAck() {} }, /unknown key "onAck"/],
  [{ ...cubic, grow: 1 }, /"grow" must be a function/],
  [{ ...cubic, ownsWindow: true }, /owns the window/],
  [{ ...cubic, ack() {} }, /cannot be lazy/],
])('refuses the definition %j', (given, reason) => {
  expect(() => defineCongestionControl(given as CongestionControl)).toThrow(reason)
})

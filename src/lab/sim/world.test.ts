import { describe, expect, it } from 'vitest'
import type { NodeConfig, NodeConfigInput } from '../../entry/node.ts'
import { checkNodeConfig } from '../../entry/node.ts'
import { World } from '../../entry/sim.ts'
import { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../stack/socket/tcp/listener.ts'
import { allocb, freemsg } from '../../stack/streams/mblk/alloc.ts'

/** One end of the wire `w`. */
function config(number: number, impair: object | null = null): NodeConfig {
  const modules = impair === null ? [] : [{ impair: { direction: 'out', ...impair } }]
  const input = {
    version: 1,
    name: `n${number}`,
    arena: { size: '8MiB' },
    control: false,
    links: [{ name: 'eth0', driver: 'wire', wire: 'w', addresses: [`10.0.0.${number}/24`], modules }],
    services: { echo: true },
  }
  return checkNodeConfig(input as unknown as NodeConfigInput)
}

describe('sim/world', () => {
  it.each(['until', 'run'])('stands still for the host, also while %s() moves the time', async loop => {
    const world = new World()
    for (let ms = 1; ms <= 100; ms++) world.at(ms, () => {})
    const work = world.still(new Promise(resolve => setTimeout(resolve, 5))).then(() => world.nowMs)
    await (loop === 'until' ? world.until(work) : world.run(100))
    expect([await work, world.nowMs]).toEqual([0, loop === 'until' ? 0 : 100])
  })

  it('gives the arena of a closed node to a node of a later world', async () => {
    const arenaOfRun = async () => {
      const world = new World()
      const { runtime } = await world.start(
        checkNodeConfig({ version: 1, name: 'a', control: false, arena: { size: '9MiB' } }),
      )
      await world.stop('a')
      return runtime.arena
    }
    const first = await arenaOfRun()
    expect((await arenaOfRun()) === first).toBe(true)
  })

  it('pings take the time of the link, and no more time passes', async () => {
    const world = new World()
    const one = await world.start(config(1, { delay: '20ms' }))
    await world.start(config(2, { delay: '20ms' }))
    const result = await world.until(
      one.network.ping({ address: '10.0.0.2', sequence: 1, bytes: 56, timeoutMs: 1_000 }),
    )
    expect(result).toMatchObject({ kind: 'reply', milliseconds: 40 })
    expect(world.nowMs).toBe(40)
    await world.end()
  })

  it('finishes the ticks and promises of an instant before it rests, and rests once at each', async () => {
    const world = new World()
    const seen: string[] = []
    const note = (what: string) => void seen.push(`${world.nowMs} ${what}`)
    world.onIdle = () => note('rest')
    for (const ms of [1, 2, 3])
      world.at(ms, () => {
        process.nextTick(() => queueMicrotask(() => process.nextTick(note, 'tick')))
        queueMicrotask(() => note('promise'))
      })
    await world.run(2.5)
    expect(seen).toEqual(['1 promise', '1 tick', '1 rest', '2 promise', '2 tick', '2 rest', '2.5 rest'])
  })

  it('stops where the promise settles, also if a rest settles it', async () => {
    const world = new World()
    for (let ms = 1; ms < 10; ms++) world.at(ms, () => {})
    await world.until(world.delay(3))
    expect(world.nowMs).toBe(3)
    await world.until(
      new Promise<void>(resolve => {
        world.onIdle = () => world.nowMs === 6 && resolve()
      }),
    )
    expect(world.nowMs).toBe(6)
  })

  it('lets loops that overlap take turns at the deadlines', async () => {
    const world = new World()
    await world.run(0)
    for (let ms = 1; ms < 10; ms++) world.at(ms, () => {})
    const stopsAt = (ms: number) => world.run(ms).then(() => world.nowMs)
    expect(await Promise.all([stopsAt(5), stopsAt(2)])).toEqual([5, 2])
  })

  it('a processor does one thing after the other, packets and what programs ask for', async () => {
    const world = new World()
    const one = await world.start(config(1))
    await world.start(config(2))
    const { processor } = world.machine('n2')
    processor.packetUs = 3_000
    const ping = (sequence: number) =>
      one.network.ping({ address: '10.0.0.2', sequence, bytes: 56, timeoutMs: 1_000 })
    const times = (await world.until(Promise.all([1, 2, 3].map(ping)))).map(
      reply => reply.kind === 'reply' && reply.milliseconds,
    )
    expect(times).toEqual([3, 6, 9])
    const [begun, worked] = [world.nowMs, processor.busyUs]
    const done: number[] = []
    const work = [20_000, 5_000].map(us => processor.work(us).then(() => done.push(world.nowMs - begun)))
    const late = ping(4)
    await world.run(10)
    expect(processor.busyUs - worked).toBe(10_000)
    await world.until(Promise.all(work))
    expect(done).toEqual([20, 25])
    expect(await world.until(late)).toMatchObject({ kind: 'reply', milliseconds: 28 })
    await world.end()
  })

  it('a node that is killed falls silent, and starts again as somebody else', async () => {
    const world = new World()
    const one = await world.start(config(1))
    const before = await world.start(config(2))
    const ping = () =>
      world.until(one.network.ping({ address: '10.0.0.2', sequence: 1, bytes: 56, timeoutMs: 1_000 }))
    expect((await ping()).kind).toBe('reply')
    await world.kill('n2')
    expect((await ping()).kind).toBe('timeout')
    const after = await world.start(config(2))
    expect((await ping()).kind).toBe('reply')
    expect(after.life).not.toBe(before.life)
    expect(after.runtime.identity.int32()).not.toBe(before.runtime.identity.int32())
    await world.end()
  })

  it('a node that reads nothing keeps only its own memory', async () => {
    const world = new World()
    const one = await world.start(config(1))
    const two = await world.start(config(2))
    const listener = TcpListener.open(two.runtime, { port: 9_000 })
    const connections = Array.from({ length: 64 }, () => {
      const connection = TcpConnection.connect(one.runtime, { address: '10.0.0.2', port: 9_000 })
      connection.onWritable = connection.onConnect = () => {
        for (let mp = allocb(one.runtime.arena, 8_000); mp !== null; mp = allocb(one.runtime.arena, 8_000)) {
          mp.wptr += 8_000
          if (!connection.putmsg(mp)) return freemsg(mp)
        }
      }
      return connection
    })
    await world.run(10_000)
    const ping = { address: '10.0.0.2', sequence: 1, bytes: 56, timeoutMs: 1_000 }
    expect(one.runtime.arena).not.toBe(two.runtime.arena)
    expect((await world.until(two.network.ping({ ...ping, address: '10.0.0.1' }))).kind).toBe('reply')
    for (const connection of connections) connection.abort()
    listener.close()
    await world.end()
  })
})

it.each(['1s', '100', undefined, Number.NaN])('a world refuses the time %j', async given => {
  const [world, ms] = [new World({ seed: 1 }), given as number]
  await expect(world.run(ms)).rejects.toThrow(/^run: .* is not a time/)
  expect(() => world.delay(ms)).toThrow(/^delay: .* is not a time/)
  expect(() => world.at(ms, () => {})).toThrow(/^at: .* is not a time/)
  await world.run(5)
  expect(world.nowMs).toBe(5)
  await world.end()
})

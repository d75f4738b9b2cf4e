/** A centre dies at each moment of a change, and another one goes on. */
import { MessageChannel } from 'node:worker_threads'
import { expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { measureCentre } from '../../src/features/centre/bench/centre.ts'
import type { CentreOverview } from '../../src/features/centre/service/protocol/overview.ts'
import { CentreSite } from '../support/centre.ts'
import { sized } from '../support/run-size.ts'

/** The test stops the centre after one in so many packets of a change. */
const STRIDE = sized(40, 1)

it('leaves a change on all nodes or on none, and then it can still be approved', async () => {
  const site = await CentreSite.open({ nodes: 3, centres: 2 })
  const { world, names } = site
  const outcomes = new Set<string>()
  let [active, standby] = ['c1', 'c2']
  for (let moment = 0, isOver = false; !isOver; moment += STRIDE) {
    const ttl = 65 + moment
    const changed = (): number => names.filter(name => world.node(name).config.limits.ttl === ttl).length
    const change = { target: 'all', values: [['limits.ttl', ttl]] }
    const { proposal: id } = await site.command<{ proposal: string }>('config.set', change, {
      centre: active,
    })
    const approve = (centre: string) => site.command('config.approve', { id }, { centre, user: 'bob' })

    const machine = world.machine(active)
    let left = moment
    world.trace.listener = () => {
      if (left-- === 0) machine.isPaused = true
    }
    const wasAnswered = await approve(active).then(
      () => true,
      () => false,
    )
    await world.run(500)
    world.trace.listener = null
    isOver = !machine.isPaused
    await world.losePower(active)
    await site.start(active)
    ;[active, standby] = [standby, active]
    await world.run(25_000)

    const { proposals } = await site.command<{ proposals: unknown[] }>(
      'config.proposals',
      {},
      { centre: active },
    )
    const isMade = proposals.length === 0
    expect(changed(), `moment ${moment}`).toBe(isMade ? names.length : 0)
    expect(isMade || !wasAnswered, `moment ${moment}`).toBe(true)
    outcomes.add(wasAnswered ? 'answered' : isMade ? 'made' : 'not made')
    if (!isMade) await approve(active)
    await world.run(1_000)
    expect(changed(), `moment ${moment}`).toBe(names.length)
    const status = await site.command<CentreOverview>('centre.status', {}, { centre: active })
    expect(status).toMatchObject({ healthy: names.length, standbys: 1, problems: [] })
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['not made', 'answered']))
  await site.end()
})

it('the benchmark heeds a signal while it starts its nodes', async () => {
  const [stop, reason] = [new AbortController(), new Error('interrupted')]
  // Like SIGINT, a message needs a turn of the event loop. A new timer would not do: it makes a world take such turns.
  const { port1, port2 } = new MessageChannel()
  onTestFinished(() => port1.close())
  port2.once('message', () => stop.abort(reason))
  const progress: string[] = []
  const onProgress = (text: string): void => {
    progress.push(text)
    // By now all modules are loaded, which takes such turns too.
    if (text.startsWith('starting node 101 ')) port1.postMessage('stop')
  }
  const options = { nodes: 201, rounds: 1, signal: stop.signal, onProgress }
  await expect(measureCentre(FEATURES, options)).rejects.toBe(reason)
  expect(progress.at(-1)).toBe('starting node 101 of 201')
})

it('the benchmark brings a change to all nodes', async () => {
  const { signal } = new AbortController()
  const { rounds } = await measureCentre(FEATURES, {
    nodes: sized(24, 130),
    rounds: 1,
    signal,
    onProgress() {},
  })
  // No node has it before the delay of its link has passed, and the centre has paid for its work.
  expect(rounds[0]!.firstMs).toBeGreaterThan(5)
  expect(rounds[0]!.processorMs).toBeGreaterThan(0)
})

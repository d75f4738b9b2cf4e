/** The active centre dies at different moments of an approved change. */
import { expect, it } from 'vitest'
import type { ChangeAnswer } from '../../src/features/centre/service/config/part.ts'
import { CentreSite } from '../support/centre.ts'

const DELAYS_MS = [0, 0.01, 0.1, 0.5, 1, 2, 3, 5, 10, 20, 100]

it('either all nodes get the change, once, or its proposal still waits', async () => {
  const site = await CentreSite.open({ nodes: 2, centres: 2, centre: { leaseMs: 1_000 } })
  const { world } = site
  const outcomes = new Set<string>()
  let [active, standby] = ['c1', 'c2']
  for (const [round, afterMs] of DELAYS_MS.entries()) {
    const port = 1_000 + round
    const ask = <T>(name: string, request = {}, user = 'bob') =>
      site.command<T>(name, request, { centre: active, user })
    const set = { target: 'all', values: [['services.echo.port', port]] }
    const { proposal: id } = await ask<ChangeAnswer>('config.set', set, 'alice')
    const killed = world.delay(afterMs).then(() => world.kill(active))
    const isAnswered = await ask('config.approve', { id }).then(Boolean, () => false)
    await world.until(killed)
    ;[active, standby] = [standby, active]
    await world.run(3_000)
    const { proposals } = await ask<{ proposals: unknown[] }>('config.proposals')
    outcomes.add(proposals.length > 0 ? 'not made' : isAnswered ? 'made' : 'made without an answer')
    if (proposals.length > 0) await ask('config.approve', { id })
    expect((await ask<{ changes: unknown[] }>('config.history')).changes).toHaveLength(round + 1)
    await site.start(standby)
    await site.until(() => site.names.every(name => world.node(name).config.services.echo?.tcp === port))
  }
  expect([...outcomes].sort()).toEqual(['made', 'made without an answer', 'not made'])
  await site.end()
})

// @module-tag short
import { expect, it } from 'vitest'
import { World } from '../../src/entry/sim.ts'
import { HOLD_MS } from '../../src/features/centre/service/protocol/settings.ts'
import { Downloads } from '../../src/features/centre/service/server/downloads.ts'
import { routerConfig } from '../store/site.ts'

it('admits downloads in order, and gives the place of a silent one to the next', async () => {
  const world = new World()
  const downloads = new Downloads((await world.start(routerConfig(1))).runtime, 2, 10)
  const admitted: string[] = []
  const ask = async (key: string): Promise<void> => {
    while (!(await downloads.admit(key)));
    admitted.push(key)
  }
  for (const key of 'abcde') void ask(key)
  await world.run(HOLD_MS / 2)
  expect(admitted.join('')).toBe('ab')
  // Both ask for their next pieces, so the others keep their places beyond one call.
  for (const key of 'ab') await downloads.admit(key)
  await world.run(HOLD_MS * 0.75)
  expect(admitted.join('')).toBe('ab')
  downloads.end('a')
  await world.run(1)
  expect(admitted.join('')).toBe('abc')
  await world.run(HOLD_MS / 2)
  expect(admitted.join('')).toBe('abcd')
  downloads.close()
  await world.end()
})

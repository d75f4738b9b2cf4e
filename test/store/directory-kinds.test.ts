// @module-tag short
/** A store's directory is refused, and keeps its data, if `replicated` differs from when it was written. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, text } from './site.ts'

const REPLICATED = memberConfig(1)
const UNREPLICATED = memberConfig(1, { replicated: false })
let world: World
let router: Node

beforeEach(async () => {
  world = new World({ seed: 7 })
  router = await world.start(routerConfig(1))
})

afterEach(() => world.end())

async function writeAndStop(count: number): Promise<void> {
  const store = await world.until(connectStore(router, place(1)))
  for (let i = 0; i < count; i++) await world.until(store.put(`k${i}`, 'old'.repeat(100)))
  await world.until(store.close())
  await world.stop('n1')
}

async function values(): Promise<(string | null)[]> {
  const store = await world.until(connectStore(router, place(1)))
  const listed = await world.until(store.list('k'))
  await world.until(store.close())
  return listed.values.map(({ value }) => text(value))
}

describe.each([
  ['only a log', 1, false],
  ['a snapshot', 60, true],
])('a directory with %s', (_, count, hasSnapshot) => {
  async function files(): Promise<string[]> {
    const names = await world.until(world.machine('n1').disk.mount().list('/store'))
    expect(names.some(name => name.startsWith('snapshot'))).toBe(hasSnapshot)
    return names.toSorted()
  }

  it('of an unreplicated store is refused with "replicated: true"', async () => {
    await world.start(UNREPLICATED)
    await writeAndStop(count)
    const before = await files()
    await expect(world.start(REPLICATED)).rejects.toMatchObject({
      code: 'ERR_CONFLICT',
      message: expect.stringContaining('/store holds an unreplicated store'),
      hint: expect.stringMatching(/kv save.*new directory.*kv load/),
    })
    expect(await files()).toEqual(before)
    await world.start(UNREPLICATED)
    expect(await values()).toEqual(Array(count).fill('old'.repeat(100)))
  })

  it('of a member is refused without "replicated: true"', async () => {
    await world.start(REPLICATED)
    await world.until(foundGroup(router, [place(1)]))
    await writeAndStop(count)
    const before = await files()
    await expect(world.start(UNREPLICATED)).rejects.toMatchObject({
      code: 'ERR_CONFLICT',
      message: expect.stringContaining('the store in /store is replicated'),
      hint: expect.stringMatching(/"replicated: true".*kv save.*new directory.*kv load/),
    })
    expect(await files()).toEqual(before)
    await world.start(REPLICATED)
    expect(await values()).toEqual(Array(count).fill('old'.repeat(100)))
  })
})

it('a member that was never bootstrapped starts again, with either setting', async () => {
  for (const config of [REPLICATED, REPLICATED, UNREPLICATED]) {
    await world.start(config)
    await world.stop('n1')
  }
})

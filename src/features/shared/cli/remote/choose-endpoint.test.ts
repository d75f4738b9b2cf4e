import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { chooseEndpoint } from './choose-endpoint.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** The id of the store at an address and the delay of its answer in ms, or how the address fails. */
type Server = readonly [cluster: string, ms: number] | 'silent' | 'refuses'
const at = (index: number) => ({ address: `10.0.0.${index}`, port: 7379 })

// biome-ignore format: a table
it.each<[string, Server[], number[], number | string, number]>([
  ['a quick stranger comes first', [['9', 0], ['1', 500], ['1', 600]], [1, 2], 'ERR_BAD_CONFIG', 600],
  ['a slow stranger comes first', [['9', 200], ['1', 0], ['1', 0]], [1, 2], 'ERR_BAD_CONFIG', 200],
  ['a stranger, a member and a dead one', [['9', 0], 'refuses', ['1', 5]], [1, 2], 'ERR_BAD_CONFIG', 5],
  ['the first and most agree', [['1', 5], ['9', 0], ['1', 0]], [0, 2], 0, 5],
  ['a later member is silent', [['1', 5], 'silent'], [0, 1], 0, 5],
  ['the first member is silent', ['silent', ['1', 0], ['1', 0]], [0, 1, 2], 1, 300],
  ['the first member refuses', ['refuses', ['1', 5], 'silent'], [0, 1, 2], 1, 5],
  ['a silent address is no member', [['1', 0], 'silent'], [0], 0, 1_000],
  ['the first node waits for a store', [['0', 0], ['1', 5]], [1], 1, 5],
  ['all refuse', ['refuses', 'refuses'], [], 'refused 10.0.0.0', 0],
])('%s', async (_, servers, members, expected, virtualMs) => {
  const startedAt = performance.now()
  const endpoints = servers.map((server, index) => ({ ...at(index), index, server }))
  const choosing = chooseEndpoint(endpoints, async ({ address, server }, onFound) => {
    if (server === 'refuses') throw { code: `refused ${address}` }
    await new Promise(resolve => server === 'silent' || setTimeout(resolve, server[1]))
    onFound({ cluster: server[0], members: server[0] === '1' ? members.map(at) : [] })
  }).then(({ endpoint }) => endpoint.index, error => error.code).then(result => [result, performance.now() - startedAt])
  await vi.runAllTimersAsync()
  expect(await choosing).toEqual([expected, virtualMs])
})

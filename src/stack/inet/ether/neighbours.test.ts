import { beforeEach, describe, expect, it } from 'vitest'
import { MAPPED_WORD } from '../../base/address/address.ts'
import { Prng } from '../../base/prng.ts'
import { NEIGHBOURS_MAX, Neighbours, STATE_NAMES } from './neighbours.ts'

const SECOND = 1_000_000
const PEER = 0x0a000001
const MAC = [0x0200, 7] as const

const recent = new Float64Array(1)
let now: number
let log: string[]
let table: Neighbours

beforeEach(() => {
  now = 0
  log = []
  const report =
    (what: string) =>
    (entry: number): void =>
      void log.push(`${what} ${entry}`)
  table = new Neighbours(
    {
      solicit: (entry, wasKnown) => log.push(`${wasKnown ? 'ask' : 'ask all for'} ${entry}`),
      resolved: report('resolved'),
      unresolved: report('unresolved'),
      onEvicted: report('evicted'),
      onConfirmed: () => {},
      onUnsolicited: () => {},
      schedule: () => {},
    },
    new Prng(1),
    recent,
  )
})

const find = (word = PEER): number => table.find(0, 0, MAPPED_WORD, word)
const ask = (word = PEER): number => {
  const entry = table.add(0, 0, MAPPED_WORD, word, now)
  table.resolve(entry)
  return entry
}
const use = (entry: number): boolean => {
  recent[0] = now
  return table.use(entry)
}
const state = (entry: number): string => STATE_NAMES[table.state(entry)]!

/** Moves the clock, stopping at every deadline. */
function pass(us: number): void {
  const end = now + us
  for (let at = table.pollAt(); at >= 0 && at <= end; at = table.pollAt()) {
    now = Math.max(now, at)
    table.expire(now)
  }
  now = end
}

function reachable(word = PEER): number {
  const entry = ask(word)
  table.onAdvertisement(entry, ...MAC, true, true, now)
  log = []
  return entry
}

describe('ether/neighbours', () => {
  it('RFC 4861 §7.2.2: asks three times, a second apart, then gives up and forgets', () => {
    const entry = ask()
    expect(use(entry)).toBe(false)
    pass(2.5 * SECOND)
    expect(log).toEqual(Array(3).fill(`ask all for ${entry}`))
    pass(SECOND)
    expect(log.at(-1)).toBe(`unresolved ${entry}`)
    expect(find()).toBe(-1)
    expect(table.size).toBe(0)
    expect(table.pollAt()).toBe(-1)
  })

  it('RFC 4861 §7.2.5: an answer makes a neighbour reachable, and lets go what waits', () => {
    const entry = ask()
    table.onAdvertisement(entry, ...MAC, true, false, now)
    expect(log.at(-1)).toBe(`resolved ${entry}`)
    expect([state(entry), table.macHigh(entry), table.macLow(entry)]).toEqual(['reachable', ...MAC])
    expect(use(entry)).toBe(true)
  })

  it('RFC 4861 §7.3.3: after its time, a neighbour that is sent to is asked alone, and forgotten if it is silent', () => {
    const entry = reachable()
    pass(46 * SECOND)
    expect([...table.entries(now)][0]!.state).toBe('stale')
    expect(use(entry)).toBe(true)
    expect(state(entry)).toBe('delay')
    pass(4 * SECOND)
    expect(log).toEqual([])
    pass(3.5 * SECOND)
    expect([state(entry), log]).toEqual(['probe', Array(3).fill(`ask ${entry}`)])
    expect(use(entry)).toBe(true)
    pass(SECOND)
    expect([log.at(-1), find()]).toEqual([`unresolved ${entry}`, -1])
  })

  it('RFC 4861 §7.3.3: one that answers then is reachable again', () => {
    const entry = reachable()
    pass(46 * SECOND)
    use(entry)
    pass(6 * SECOND)
    table.onAdvertisement(entry, ...MAC, true, true, now)
    expect(state(entry)).toBe('reachable')
    pass(10 * SECOND)
    expect(log).toEqual([`ask ${entry}`, `ask ${entry}`].slice(0, log.length))
    expect(find()).toBe(entry)
  })

  it('RFC 4861 §7.2.5: another address without the override flag only makes a neighbour doubtful', () => {
    const entry = reachable()
    table.onAdvertisement(entry, 0x0200, 9, true, false, now)
    expect([state(entry), table.macLow(entry)]).toEqual(['stale', 7])
    table.onAdvertisement(entry, 0x0200, 9, false, true, now)
    expect([state(entry), table.macLow(entry)]).toEqual(['stale', 9])
  })

  it('RFC 826: who is heard is updated, and remembered only if he talks to us', () => {
    table.onUnsolicited(0, 0, MAPPED_WORD, PEER, ...MAC, false, now)
    expect(find()).toBe(-1)
    table.onUnsolicited(0, 0, MAPPED_WORD, PEER, ...MAC, true, now)
    expect(state(find())).toBe('stale')
    table.onUnsolicited(0, 0, MAPPED_WORD, PEER, 0x0200, 9, false, now)
    expect(table.macLow(find())).toBe(9)
    expect(log).toEqual([])
  })

  it('who is heard while he is asked for needs not answer', () => {
    const entry = ask()
    table.onUnsolicited(0, 0, MAPPED_WORD, PEER, ...MAC, false, now)
    expect([log.at(-1), state(entry)]).toEqual([`resolved ${entry}`, 'stale'])
  })

  it('forgets who was not sent to for ten minutes', () => {
    const entry = reachable()
    pass(300 * SECOND)
    use(entry)
    table.onAdvertisement(entry, ...MAC, true, true, now)
    pass(599 * SECOND)
    expect(find()).toBe(entry)
    pass(2 * SECOND)
    expect([find(), log]).toEqual([-1, []])
  })

  it('RFC 6583: a scan of the subnet pushes out its own questions, not the neighbours that are there', () => {
    const friends = [1, 2, 3].map(reachable)
    for (let i = 0; i < 3 * NEIGHBOURS_MAX; i++) {
      now++
      ask(0x0a010000 + i)
    }
    expect(table.size).toBe(NEIGHBOURS_MAX)
    expect([1, 2, 3].map(find)).toEqual(friends)
    expect(find(0x0a010000 + 3 * NEIGHBOURS_MAX - 1)).toBeGreaterThanOrEqual(0)
    expect(log.filter(line => line.startsWith('evicted'))).toHaveLength(2 * NEIGHBOURS_MAX + 3)
    pass(5 * SECOND)
    expect(table.size).toBe(3)
  })
})

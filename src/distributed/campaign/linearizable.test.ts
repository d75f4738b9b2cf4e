import { describe, expect, it } from 'vitest'
import { Prng } from '../../stack/base/prng.ts'
import { formatHistory, type HistoryEvent, operationsOf, parseHistory } from './history.ts'
import { findNoOrder, LOCK, REGISTER } from './linearizable.ts'

/** `1 write 5` begins, `1 ok` ends; as `1 read`, `1 ok 5`. */
function history(...lines: string[]): HistoryEvent[] {
  const running = new Map<string, string>()
  return lines.map((line, time) => {
    const [client = '', word = '', text] = line.split(' ')
    const value = text === undefined ? null : (JSON.parse(text) as unknown)
    const process = Number(client)
    if (word === 'ok' || word === 'fail' || word === 'info')
      return { type: word, process, f: running.get(client)!, value, time }
    running.set(client, word)
    return { type: 'invoke', process, f: word, value, time }
  })
}

const isFine = (events: HistoryEvent[], model: typeof REGISTER | typeof LOCK = REGISTER): boolean =>
  findNoOrder(operationsOf(parseHistory(formatHistory(events))), model as typeof REGISTER) === null

describe('campaign/linearizable', () => {
  it.each([
    ['a read sees what was written before', true, ['1 write 5', '1 ok', '2 read', '2 ok 5']],
    ['and nothing older', false, ['1 write 5', '1 ok', '2 read', '2 ok null']],
    [
      'reads beside a write may see either',
      true,
      ['1 write 5', '2 read', '2 ok null', '3 read', '3 ok 5', '1 ok'],
    ],
    [
      'but not the new and then the old',
      false,
      ['1 write 5', '2 read', '2 ok 5', '3 read', '3 ok null', '1 ok'],
    ],
    ['what failed was not done', false, ['1 write 5', '1 fail', '2 read', '2 ok 5']],
    [
      'what nobody knows may be done later',
      true,
      ['1 write 5', '1 info', '2 read', '2 ok null', '2 read', '2 ok 5'],
    ],
    ['or never', true, ['1 write 5', '1 info', '2 read', '2 ok null']],
    ['compare and set', false, ['1 cas [null,1]', '2 cas [null,2]', '1 ok true', '2 ok true']],
  ])('%s', (_, fine, lines) => {
    expect(isFine(history(...lines))).toBe(fine)
  })

  it('two do not hold a lock', () => {
    expect(isFine(history('1 acquire', '1 ok', '1 release', '2 acquire', '2 ok', '1 ok'), LOCK)).toBe(true)
    expect(isFine(history('1 acquire', '1 ok', '2 acquire', '2 ok', '1 release', '1 ok'), LOCK)).toBe(false)
  })

  it.each([1, 2, 3])(
    'seed %i: finds the order of a real register among 300 operations of 5 clients, and one wrong read',
    seed => {
      const random = new Prng(seed)
      const events: HistoryEvent[] = []
      const open = new Map<number, { f: string; value: unknown; result: unknown }>()
      let register: unknown = null
      for (let time = 0; events.length < 600; time++) {
        const client = random.below(5)
        const running = open.get(client)
        if (running === undefined) {
          const f = random.below(2) === 0 ? 'read' : 'write'
          const value = f === 'write' ? random.below(8) : null
          // It happens at once, and is told later.
          if (f === 'write') register = value
          open.set(client, { f, value, result: f === 'read' ? register : null })
          events.push({ type: 'invoke', process: client, f, value, time })
        } else {
          open.delete(client)
          events.push({ type: 'ok', process: client, f: running.f, value: running.result, time })
        }
      }
      expect(isFine(events)).toBe(true)
      const at = events.findLastIndex(({ type, f }) => type === 'ok' && f === 'read')
      events[at] = { ...events[at]!, value: 99 }
      expect(isFine(events)).toBe(false)
    },
  )
})

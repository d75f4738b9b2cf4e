import { expect, it } from 'vitest'
import type { HistoryEvent } from '../../campaign/history.ts'
import { encodeArgument } from '../calls.ts'
import { defineStateMachine } from '../definition.ts'
import { judgeGroup } from './judge.ts'
import { hashState } from './ledger.ts'
import { Subject } from './subject.ts'
import { SubjectVersions } from './versions.ts'

const machine = defineStateMachine({
  name: 'count',
  initial: () => ({ count: 0 }),
  commands: { up: state => ++state.count },
  queries: { read: state => state.count },
})
const subject = new Subject(machine, {})
const bytes = (value: unknown): Uint8Array => encodeArgument(machine, '', value)

/**
 * @param text - events such as `invoke up 1` and `ok up 1 0 1`: the call's number, then its position and result
 * @param ids - the calls in the ledger
 */
function judge(text: string, ids: number[], count = ids.length, stepsMax?: number): void {
  const history = text.split(', ').map((event, time): HistoryEvent => {
    const [type, f, ...numbers] = event.split(' ') as [HistoryEvent['type'], string]
    const [id, position, result] = numbers.map(Number) as [number, number, number]
    const value =
      type === 'ok'
        ? { position, scheduledCount: 0, isMigrated: false, outcome: bytes(result) }
        : { id, version: 1, name: f, argument: bytes(undefined) }
    return { type, f: f === 'read' ? 'ask' : 'run', process: id, value, time }
  })
  const ledger = ids.map(id => ({ id, nowMs: 0, seed: 0 }))
  const finalLedger = { ledger, scheduled: [], migratedAt: null, digest: hashState(subject, { count }) }
  judgeGroup(new SubjectVersions(subject), { history, finalLedger, areClocksRight: false }, stepsMax)
}

const ONE = 'invoke up 1, ok up 1 0 1'

it('lets a call with an unknown outcome run at any later time, or never', () => {
  const history = 'invoke up 1, info up 1, invoke up 2, ok up 2 0 1, invoke read 3, ok read 3'
  expect(() => judge(`${history} 2 2`, [2, 1])).not.toThrow()
  expect(() => judge(`${history} 1 1`, [2])).not.toThrow()
})

it.each([
  ['ran twice', ONE, [1, 1]],
  ['was answered, and then lost', ONE, []],
  ['its caller was told that it had not', 'invoke up 1, fail up 1', [1]],
  ['read() saw the state after 0 commands', `${ONE}, invoke read 2, ok read 2 0 0`, [1]],
  ['not linearizable', 'invoke up 1, ok up 1 1 2, invoke up 2, ok up 2 0 1', [2, 1]],
  ['read() returns 5; on a single copy', `${ONE}, invoke read 2, ok read 2 1 5`, [1]],
])('finds: %s', (text, history, ids) => {
  expect(() => judge(history, ids)).toThrow(text)
})

it('compares the last state', () => {
  expect(() => judge(ONE, [1], 2)).toThrow('ends in another state')
})

it('does not pass a history that it could not decide', () => {
  expect(() => judge(`${ONE}, invoke read 2, ok read 2 1 1`, [1], 1, 1)).toThrow('could not decide')
})

it.each([
  ['did not run', []],
  ['when none was due', [9]],
  ['when none was due', [10, 10]],
])('finds a scheduled command that is lost, early or doubled: %s', (text, times) => {
  const delayed = defineStateMachine({
    name: 'count',
    initial: () => ({}),
    commands: { up: (_state, _: undefined, { schedule }) => schedule('up', undefined, { afterMs: 10 }) },
  })
  const history = [1, 2].map((id): HistoryEvent => {
    const value = { id, version: 1, name: 'up', argument: bytes(undefined) }
    return { type: 'invoke', f: 'run', process: id, value, time: id }
  })
  const ledger = [0, 20].map((nowMs, at) => ({ id: at + 1, nowMs, seed: 0 }))
  const scheduled = times.map(nowMs => ({ number: 1, position: 1, nowMs, seed: 0 }))
  const judged = new SubjectVersions(new Subject(delayed, { up: () => undefined }))
  const finalLedger = { ledger, scheduled, migratedAt: null, digest: '' }
  expect(() => judgeGroup(judged, { history, finalLedger, areClocksRight: false })).toThrow(text)
})

import { describe, expect, it } from 'vitest'
import type { NodeConfig } from '../../../node/config/config.ts'
import { AssertionError } from '../../../stack/base/errors.ts'
import { instant } from '../../../stack/base/time.ts'
import type { Assignment } from '../service/protocol/messages.ts'
import { FollowerState, restartCause } from './follower-state.ts'
import type { Failure } from './image.ts'

const assignment = (id: string, restart = 0): Assignment => ({
  id,
  values: {},
  local: [],
  packages: [],
  onTrial: false,
  restart,
})
const [a, b] = [assignment('a'), assignment('b')]
const at = (seconds: number) => instant(seconds * 1_000_000)
const configOf = (word: string) => ({ hosts: word, filter: word }) as unknown as NodeConfig
const [before, wanted] = [configOf('old'), configOf('new')]

const started = (failure: Failure | null = null, address = '10.0.0.1'): FollowerState =>
  new FollowerState({ address: [address], takeBackMs: 30_000 }, { current: a, failure }, at(0))

/** A node that serves, and has `b` on trial. */
function onTrial(pending = ['filter']): FollowerState {
  const state = started()
  state.startServices()
  state.endStart(null)
  state.markReachable()
  state.beginTrial(b, before, wanted, { live: ['hosts'], restart: pending })
  return state
}

describe('a failure from an earlier life, while the centre stays away', () => {
  const words = 'the node did not reach the centre within 70 s'
  it.each<[string, Omit<Failure, 'id'>, boolean]>([
    ['the code of a cut-off, in any words', { reason: 'no answer', code: 'cut-off' }, true],
    ['another code, even with the words of a cut-off', { reason: words, code: 'other' }, false],
    ['no code', { reason: 'the node crashed' }, false],
  ])('is tried again only if it was a cut-off: %s', (_, failure, isTriedAgain) => {
    const state = started({ id: 'b', ...failure })
    state.markUnreachable('away', at(14))
    expect([state.lastSeenId, state.refusal]).toEqual(['b', failure.reason])
    state.markUnreachable('away', at(15))
    expect([state.lastSeenId, state.refusal]).toEqual(isTriedAgain ? ['a', null] : ['b', failure.reason])
  })

  it('stays refused if going back has helped', () => {
    const state = started({ id: 'b', reason: words, code: 'cut-off' })
    state.markReachable()
    state.markUnreachable('away', at(100))
    expect(state).toMatchObject({ lastSeenId: 'b', refusal: words, unreachable: 'away' })
  })
})

describe('a poll', () => {
  it('proves a trial only while the services run', () => {
    const state = started()
    state.markReachable()
    expect(state.poll(true)).toEqual({ isProof: false, isUrgent: true })
    state.startServices()
    expect(state.poll(true)).toEqual({ isProof: false, isUrgent: false })
    state.endStart('no port')
    expect(state.poll(true).isProof).toBe(false)
    expect(state.problems).toEqual(['the services did not start: no port'])
    expect(onTrial().poll(true)).toEqual({ isProof: true, isUrgent: true })
  })

  it('is urgent after a failed one', () => {
    const state = onTrial()
    expect(state.poll(false).isUrgent).toBe(false)
    state.markUnreachable('away', at(1))
    expect(state.poll(false).isUrgent).toBe(true)
  })
})

describe('an assignment', () => {
  it.each([
    ['catching-up', a, [], null],
    ['catching-up', a, ['arena', 'kind'], 'arena, kind'],
    ['starting', a, [], 'services that did not start'],
    ['failed', a, [], 'services that did not start'],
    ['serving', a, [], 'a request of the centre'],
    ['serving', assignment('a', 1), ['arena'], null],
    ['serving', null, [], null],
  ] as const)('needs a restart or not, in the phase %s (%#)', (phase, current, pending, cause) => {
    expect(restartCause({ phase, assignment: current }, assignment('b', 1), pending)).toBe(cause)
  })

  it('is postponed until one is accepted', () => {
    const state = started()
    state.refuse('b', 'the disk is full', b)
    expect(state).toMatchObject({ lastSeenId: 'b', refusal: 'the disk is full', postponed: b })
    state.accept('a')
    expect(state).toMatchObject({ lastSeenId: 'a', refusal: null, postponed: null })
  })

  it.each([
    ['10.0.0.1:7', 'routes', true],
    ['10.0.0.1:7', 'hosts', false],
    ['[fd00::1]:7', 'dns', false],
    ['centre.lab', 'dns', true],
    ['centre.lab', 'services.echo', false],
  ])('may cut a node off from %s by the key %s: %s', (address, key, may) => {
    expect(started(null, address).mayCutOff([key])).toBe(may)
  })
})

describe('a trial', () => {
  it('applies only the live keys', () => {
    expect(onTrial().beginChange()).toEqual({ hosts: 'new', filter: 'old' })
  })

  it('is taken back live when it is overdue, and tried again if that does not help', () => {
    const state = onTrial()
    expect([state.expire(), state.isOverdue]).toEqual([null, true])
    const { id, reason } = state.takeOverdue()
    expect([id, reason]).toEqual(['b', expect.stringContaining('did not reach the centre')])
    expect(state.rollBack()?.keys).toEqual(['hosts'])
    expect(state.applied).toEqual({ assignment: a, config: before, pending: [] })
    expect([state.isOverdue, state.rollBack()]).toEqual([false, null])
    state.refuse(id, reason, null)
    state.noteRollback(at(30))
    state.markUnreachable('away', at(45))
    expect([state.lastSeenId, state.refusal]).toEqual(['a', null])
  })

  it('has its own time after one that was overdue', () => {
    const state = onTrial()
    state.expire()
    state.beginTrial(assignment('c'), before, wanted, { live: [], restart: [] })
    expect(state.isOverdue).toBe(false)
  })

  it('ends by a restart if a service hangs in a change or in its start', () => {
    const [changing, starting] = [onTrial(), started()]
    changing.beginChange()
    starting.startServices()
    for (const state of [changing, starting])
      expect([state.expire(), state.isOverdue]).toEqual([
        'a service did not start or stop within 30 s',
        false,
      ])
    changing.endChange()
    expect(changing.expire()).toBeNull()
  })

  it('has no live way back after a confirmation, or a change of the own file', () => {
    const [confirmed, changed] = [onTrial(), onTrial()]
    confirmed.confirm()
    changed.changeOwn(configOf('own'), ['hosts'])
    expect([confirmed.rollBack(), changed.rollBack()]).toEqual([null, null])
    expect(changed.applied).toMatchObject({ assignment: b, config: { hosts: 'own', filter: 'old' } })
  })

  it('is repeated at the next start if a pending key may cut the node off', () => {
    expect([onTrial(['filter']).confirm(), onTrial(['arena']).confirm()]).toEqual([true, false])
  })
})

it.each<[string, (state: FollowerState) => unknown]>([
  ['a second start of the services', state => state.startServices()],
  ['a second end of their start', state => state.endStart(null)],
  ['two changes at once', state => [state.beginChange(), state.beginChange()]],
  ['a change without a trial', () => started().beginChange()],
  ['the end of no change', state => state.endChange()],
  ['accepting what is not in force', state => state.accept('a')],
  ['taking a trial that is not overdue', state => state.takeOverdue()],
  ['going back without a refusal', state => state.noteRollback(at(1))],
])('an assertion stops %s', (_, action) => {
  const state = onTrial()
  expect(() => action(state)).toThrow(AssertionError)
})

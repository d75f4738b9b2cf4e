import { describe, expect, it } from 'vitest'
import { MemberStage, type MembersReply } from '../../../distributed/store/protocol/store-types.ts'
import { checkAwaitsJoin, checkIsNew, toleranceAdvice, votesAdvice } from './cluster-bootstrap.ts'

const told = (name: string, self: bigint, stage: MemberStage = MemberStage.WAITING): MembersReply => ({
  ...{
    cluster: 0n,
    name,
    self,
    stage,
    address: '10.0.0.1',
    port: 1,
    term: 0,
    members: [],
    witness: '',
    witnessSilent: false,
  },
})

describe('who can found a store together', () => {
  it('nodes that wait', () => {
    checkAwaitsJoin('n2', told('n2', 2n), 'n1')
    checkIsNew('n2', told('n2', 2n), [told('n1', 1n)])
  })

  it('none that has a store', () => {
    expect(() => checkAwaitsJoin('n2', told('n2', 2n, MemberStage.ALONE), 'n1')).toThrow(
      'n2 has a store that is not replicated',
    )
    expect(() => checkAwaitsJoin('n2', told('n2', 2n, MemberStage.LEADING), 'n1')).toThrow(
      'n2 belongs to a store',
    )
  })

  it('none twice, and no two of one name', () => {
    expect(() => checkIsNew('n1', told('n1', 1n), [told('n1', 1n)])).toThrow('n1 is named twice')
    expect(() => checkIsNew('b/n1', told('n1', 2n), [told('n1', 1n)])).toThrow('call their store "n1"')
  })
})

it('an even number of votes: what it means, unless a quorum device makes it odd', () => {
  expect(votesAdvice(2, false)).toContain('stops if either is down')
  expect(votesAdvice(4, false)).toContain(
    '4 members tolerate the loss of 1, the same as 3 members. To tolerate the loss of 2',
  )
  expect([votesAdvice(3, false), votesAdvice(2, true)]).toEqual([null, null])
})

it('an odd number of votes does not need a quorum device', () => {
  expect(votesAdvice(3, true)).toContain('with 3 members does not need its quorum device')
})

it.each([
  ['vvv', {}, null],
  ['vvvl', {}, null],
  ['vvvv', {}, '4 members tolerate the loss of 1'],
  [
    'vvd',
    {},
    'n3 does not answer, so the store of 3 members stops if one more is down. Start it, or remove it',
  ],
  ['vvdv', {}, 'of 4 members stops if one more is down'],
  ['vvdvv', {}, 'of 5 members tolerates the loss of only 1 more'],
  ['vddvv', {}, 'n2 and n3 do not answer, so the store of 5 members stops if one more is down. Start them'],
  ['vd', { witness: 'w' }, 'stops if one more is down'],
  ['vvd', { witness: 'w' }, 'stops if one more is down'],
  ['vvdv', { witness: 'w' }, 'tolerates the loss of only 1 more'],
  ['vvdv', { witness: 'w', witnessSilent: true }, 'stops if one more is down'],
])(
  'the advice counts voters (v), dead voters (d) and no dead learner (l): %s %o',
  (kinds, device, advice) => {
    const members = [...kinds].map((kind, at) => ({
      ...{ id: BigInt(at), name: `n${at + 1}`, address: '10.0.0.1', port: 1, leads: at === 0, behind: 0 },
      votes: kind !== 'l',
      silent: kind !== 'v',
    }))
    expect(toleranceAdvice({ ...told('n1', 0n), members, ...device })).toEqual(
      advice && expect.stringContaining(advice),
    )
  },
)

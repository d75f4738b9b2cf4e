import { expect, it } from 'vitest'
import { MemberStage, type MembersReply } from '../../../../distributed/store/protocol/store-types.ts'
import { quorumShortfall, type StoreObservations } from './quorum.ts'

/** A letter for each of s1, s2, …: Leader, follower, silent, behind, learner, or unreached by the centre. */
function storeOf(letters: string, device: 'none' | 'works' | 'silent'): StoreObservations {
  const members = [...letters].map((letter, at) => ({
    ...{ id: BigInt(at + 1), name: `s${at + 1}`, address: '', port: 0 },
    ...{
      votes: letter !== 'l',
      leads: letter === 'L',
      silent: letter === 's',
      behind: letter === 'b' ? 50_000 : 0,
    },
  }))
  const all = members.map(({ id, name, leads }, at) => {
    const answer: MembersReply = {
      ...{ cluster: 7n, self: id, name, address: '', port: 0, term: 1, members },
      ...{ witness: device === 'none' ? '' : 'device', witnessSilent: device === 'silent' },
      stage: leads ? MemberStage.LEADING : MemberStage.FOLLOWING,
    }
    return { answer, failure: letters[at] === 'u' ? 'timed out' : null }
  })
  return { all, byNode: new Map(all.map(one => [one.answer.name, one])) }
}

it.each<[string, Parameters<typeof storeOf>[1], string, string | null]>([
  ['Lff', 'none', 's1', null],
  ['Lff', 'none', 's1 s2', 'too many members would restart together'],
  ['Lfs', 'none', 's2', 's3 does not answer its leader'],
  ['Lfs', 'none', 's3', null],
  ['Lfb', 'none', 's1', 's3 has not caught up'],
  ['Lfu', 'none', 's1', 's3 does not answer the centre'],
  ['Lfsl', 'none', 's1', 's3 does not answer its leader'],
  ['Lfsl', 'none', 's4', null],
  ['Lfffs', 'none', 's1', null],
  ['Lffs', 'none', 's1', 's4 does not answer its leader'],
  ['Lffs', 'works', 's1', null],
  ['fff', 'none', 's1', 'the store has no leader'],
  ['L', 'none', 's1', null],
  ['Lf', 'none', 's1', null],
  ['Lf', 'works', 's1', null],
  ['Lf', 'silent', 's1', 'the quorum device does not answer'],
  ['Ls', 'works', 's1', 's2 does not answer its leader'],
])('members %s, device %s, without %s: %s', (letters, device, leaving, reason) => {
  expect(quorumShortfall(storeOf(letters, device), leaving.split(' '))).toBe(reason)
})

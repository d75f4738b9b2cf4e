import { expect, it } from 'vitest'
import { MEMBERS, type Member, type Members } from '../raft/raft-types.ts'
import { planAddition } from './learners.ts'

const member = (id: number, more: Partial<Member> = {}): Member => ({
  id: BigInt(id),
  name: `n${id}`,
  address: `10.0.0.${id}`,
  port: 7379,
  ...more,
})

/** The first three have a vote. */
function membersOf(count: number): Members {
  const all = Array.from({ length: count }, (_, i) => member(i + 1))
  return { all, voters: [1n, 2n, 3n], leaving: [], removed: [], witness: null, level: 1 }
}

it.each([
  ['nothing in common', {}, [4n], []],
  ['the name of a dead learner', { name: 'n4' }, [4n], [4n]],
  ['the name of a live learner', { name: 'n4' }, [], 'member-name'],
  ['the name of a dead voter', { name: 'n3' }, [3n], 'member-name'],
  ["a learner's address", { address: '10.0.0.4' }, [], [4n]],
  ["a voter's address", { address: '10.0.0.3' }, [], []],
  ["a voter's name and address", { name: 'n3', address: '10.0.0.3' }, [], []],
  ["a live voter's name, on another port", { name: 'n3', address: '10.0.0.3', port: 1 }, [], 'member-name'],
  ["a dead voter's name, on another port", { name: 'n3', address: '10.0.0.3', port: 1 }, [3n], []],
])('a new node with %s', (_, more, silent: bigint[], room) => {
  expect(planAddition(membersOf(4), member(99, more), id => silent.includes(id))).toEqual(room)
})

it('in a full store, only a dead learner gives up its place', () => {
  const full = membersOf(MEMBERS)
  expect(planAddition(full, member(99), id => id === 2n || id > 6n)).toEqual([7n])
  expect(planAddition(full, member(99), id => id === 2n)).toBe('members-full')
  expect(planAddition(full, member(5), () => true)).toEqual([])
})

import { expect, it } from 'vitest'
import { seedsOf } from '../../../../test/support/run-size.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { OperationKind, type Txn } from '../protocol/store-types.ts'
import { type Access, Locks, txnAccess } from './locks.ts'

const overlap = (ours: Access['reads'], theirs: Access['reads']): boolean =>
  ours.some(a => theirs.some(b => (b.end === null || a.start < b.end) && (a.end === null || b.start < a.end)))

it.each(seedsOf(4))('locks conflict as in a plain scan, seed %i', seed => {
  const random = new Prng(seed)
  const word = (): string => random.below(60).toString(4)
  const some = (): { key: string; end: string }[] =>
    Array.from({ length: random.below(3) }, () => ({
      key: word(),
      end: random.below(5) > 0 ? '' : random.below(4) > 0 ? word() : '\0',
    }))
  const txn = (): Txn =>
    ({
      compares: some(),
      success: some().map(remove => ({ kind: OperationKind.REMOVE, remove })),
      failure: [],
    }) as unknown as Txn
  const locks = new Locks()
  const held = new Map<string, Access>()
  const answers = new Set<boolean>()
  for (let step = 0; step < 500; step++) {
    const [added, deleted, access] = [`t${random.below(10)}`, `t${random.below(10)}`, txnAccess(txn())]
    locks.add(added, access)
    held.set(added, access)
    locks.delete(deleted)
    held.delete(deleted)
    const asked = txn()
    const { reads, writes } = txnAccess(asked)
    const meets = [...held.values()].some(
      other => overlap([...reads, ...writes], other.writes) || overlap(writes, other.reads),
    )
    expect(locks.conflictsWith(asked)).toBe(meets)
    answers.add(meets)
  }
  expect(answers.size).toBe(2)
})

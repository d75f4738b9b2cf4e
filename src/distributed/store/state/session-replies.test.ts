import { expect, it } from 'vitest'
import { Prng } from '../../../stack/base/prng.ts'
import type { TxnDone, TxnResult } from '../protocol/store-types.ts'
import { SessionReplies } from './session-replies.ts'

it('keeps the same replies as a map would, whatever their order', () => {
  const random = new Prng(1)
  const results: TxnResult[] = [true, false].map(succeeded => ({ succeeded, results: [] }))
  const answers = new SessionReplies()
  const model = new Map<number, TxnDone>()
  for (let step = 10, revision = 2; step < 1_000; step++) {
    const number = random.below(8) === 0 ? step + 3 - random.below(10) : step
    expect(answers.get(number)).toEqual(model.get(number) ?? null)
    if (model.has(number)) continue
    const result = results[random.below(8) === 0 ? 1 : 0]!
    revision += random.below(8) === 0 ? random.below(3) : 1
    answers.add(number, revision, result)
    model.set(number, { revision: BigInt(revision), result })
    if (random.below(8) > 0) continue
    const settled = step - random.below(20)
    answers.dropBelow(settled)
    for (const old of model.keys()) {
      if (old >= settled) break
      model.delete(old)
    }
    expect([...answers.all()]).toEqual(Array.from(model, ([number, done]) => ({ number, done })))
    expect(answers.size).toBe(model.size)
  }
})

import { describe, expect, it } from 'vitest'
import { CreditBudget, CreditGranter } from './credit.ts'
import { CREDIT_BYTES, FIRST_CREDIT_BYTES } from './protocol.ts'

const KIB = 1024

describe('ipc/credit', () => {
  it('a stream that nobody reads has its first credit, and is given back what was taken', () => {
    const granter = new CreditGranter(new CreditBudget(10 * CREDIT_BYTES))
    expect(granter.consume(10 * KIB, false)).toBe(0)
    expect(granter.consume(10 * KIB, false)).toBe(20 * KIB)
    expect(granter.consume(1, false)).toBe(0)
  })

  it('a sender has credit as long as less than that is under way or waits to be told', () => {
    const granter = new CreditGranter(new CreditBudget(10 * CREDIT_BYTES))
    expect(granter.senderHasCredit(64 * KIB - 1)).toBe(true)
    expect(granter.senderHasCredit(64 * KIB)).toBe(false)
    granter.consume(10 * KIB, false)
    expect(granter.senderHasCredit(54 * KIB)).toBe(false)
    granter.consume(10 * KIB, false)
    expect(granter.senderHasCredit(54 * KIB)).toBe(true)
  })

  it('one that is read may have twice as much under way with each step, up to the most', () => {
    const granter = new CreditGranter(new CreditBudget(10 * CREDIT_BYTES))
    let window = FIRST_CREDIT_BYTES
    for (const grown of [128, 256, 512, 1024, 1024]) {
      const cost = window / 4
      window += granter.consume(cost, true) - cost
      expect(window).toBe(grown * KIB)
    }
    expect(window).toBe(CREDIT_BYTES)
  })

  it('all of a port grow from one budget, and what is over gives its part back, once', () => {
    const budget = new CreditBudget(100 * KIB)
    const [one, other] = [new CreditGranter(budget), new CreditGranter(budget)]
    expect(one.consume(64 * KIB, true)).toBe(128 * KIB)
    expect(other.consume(64 * KIB, true)).toBe(100 * KIB)
    expect(budget.remaining).toBe(0)
    expect(other.consume(64 * KIB, true)).toBe(64 * KIB)
    one.close()
    one.close()
    expect(budget.remaining).toBe(64 * KIB)
    expect(other.consume(64 * KIB, true)).toBe(128 * KIB)
    other.close()
    expect(budget.remaining).toBe(100 * KIB)
  })
})

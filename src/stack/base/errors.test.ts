import { inspect } from 'node:util'
import { describe, expect, it } from 'vitest'
import { hasCause, StackError } from './errors.ts'

describe('base/errors', () => {
  it('an error is printed with its hint, and without the word if it has none', () => {
    expect(inspect(new StackError('ERR_BUSY', 'no', { hint: 'wait' }))).toContain("hint: 'wait'")
    const plain = new StackError('ERR_BUSY', 'no')
    expect(plain.hint).toBeUndefined()
    expect(inspect(plain)).not.toContain('hint')
  })

  it('an error keeps the unknown outcome of its cause, unless its maker knows better', () => {
    const cause = new StackError('ERR_TIMED_OUT', 'no answer', { mayHaveRun: true })
    const wrapped = new StackError('ERR_HOST', 'once', { cause })
    expect(new StackError('ERR_HOST', 'twice', { cause: wrapped }).mayHaveRun).toBe(true)
    expect(new StackError('ERR_HOST', 'a read', { cause, mayHaveRun: false }).mayHaveRun).toBe(false)
    expect(new StackError('ERR_HOST', 'plain', { cause: new Error('no') }).mayHaveRun).toBe(false)
  })

  it('errors of another copy of the package are known, and told apart by the classes that extend them', async () => {
    const copy = './errors.ts?another-copy'
    const { StackError: Other } = (await import(/* @vite-ignore */ copy)) as { StackError: typeof StackError }
    expect(Other).not.toBe(StackError)
    class Own extends StackError {}
    const [foreign, own] = [new Other('ERR_BUSY', 'no'), new Own('ERR_BUSY', 'no')]
    expect(foreign instanceof StackError && own instanceof StackError && own instanceof Own).toBe(true)
    expect(foreign instanceof Own || new Error('no') instanceof StackError).toBe(false)
  })
})

it('hasCause looks at the error and at its causes, which may form a circle', () => {
  const inner = new RangeError('inner')
  const outer = new Error('outer', { cause: inner })
  inner.cause = outer
  const isRange = (cause: Error): boolean => cause instanceof RangeError
  expect([inner, outer, 'text'].map(error => hasCause(error, isRange))).toEqual([true, true, false])
  expect(hasCause(outer, () => false)).toBe(false)
})

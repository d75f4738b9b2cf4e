import { inspect } from 'node:util'
import { describe, expect, it } from 'vitest'
import { StackError } from './errors.ts'

describe('base/errors', () => {
  it('an error is printed with its hint, and without the word if it has none', () => {
    expect(inspect(new StackError('ERR_BUSY', 'no', { hint: 'wait' }))).toContain("hint: 'wait'")
    const plain = new StackError('ERR_BUSY', 'no')
    expect(plain.hint).toBeUndefined()
    expect(inspect(plain)).not.toContain('hint')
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

/**
 * Assertions that are repeated until they hold. Use them in place of `vi.waitFor` and `expect.poll`: those give up
 * after a second by default. A value that never becomes right ends its file like a time-out, but gets no second try.
 */
import { expect, onTestFinished, TestRunner } from 'vitest'
import { HANG_MS, until } from './until.ts'

/** Repeats `check` until it does not throw. A time-out quotes the last failure. @returns the result of `check` */
export async function untilPasses<T>(check: () => T | Promise<T>, limitMs = HANG_MS): Promise<T> {
  let result!: T
  let failure: unknown
  const passes = async (): Promise<boolean> => {
    try {
      result = await check()
      return true
    } catch (error) {
      failure = error
      return false
    }
  }
  let isWaiting = true
  if (TestRunner.getCurrentTest() !== undefined)
    onTestFinished(() => expect(isWaiting, 'the test ended during a check: is an await missing?').toBe(false))
  try {
    await until(passes, 'the check', limitMs)
  } catch (timeout) {
    const message = `${String(failure).replace(/\s+/g, ' ')}; ${(timeout as Error).message}`
    throw Object.assign(new Error(message, { cause: failure }), { name: 'AssertionError' })
  } finally {
    isWaiting = false
  }
  return result
}

type Matchers = Record<string, (...expected: unknown[]) => void>

/** Like `expect`, but the matcher is applied to new results of `read` until it holds, and must be awaited. */
export function eventually<T>(read: () => T): ReturnType<typeof expect.poll<T>> {
  const matchers = (isNegated: boolean): object =>
    new Proxy(
      {},
      {
        get(_, name: string) {
          if (name === 'not') return matchers(!isNegated)
          return (...expected: unknown[]) =>
            untilPasses(async () => {
              const assertion = expect(await read())
              ;((isNegated ? assertion.not : assertion) as unknown as Matchers)[name]!(...expected)
            })
        },
      },
    )
  return matchers(false) as ReturnType<typeof expect.poll<T>>
}

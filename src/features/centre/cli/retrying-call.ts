/** For commands that follow a change to its end: the change may restart the centres too, or keep them busy. */
import { StackError } from '../../../stack/base/errors.ts'
import type { CentreCall } from './call-centre.ts'

/** Longest time without an answer, in ms. */
const RETRY_TIMEOUT_MS = 120_000

/** @returns a call for questions. It gives null in place of a failure, until no centre has answered for too long. */
export function retryingCall(
  call: CentreCall,
): <Answer>(name: string, request: unknown) => Promise<Answer | null> {
  let answeredMs = performance.now()
  return async <Answer>(name: string, request: unknown) => {
    try {
      const answer = await call<Answer>(name, request)
      answeredMs = performance.now()
      return answer
    } catch (error) {
      const mayPass = error instanceof StackError && error.code !== 'ERR_ACCESS'
      if (mayPass && performance.now() - answeredMs <= RETRY_TIMEOUT_MS) return null
      throw error
    }
  }
}

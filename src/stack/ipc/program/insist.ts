/** Retries restoring a program's sockets after its node restarts. */
import { setTimeout as pause } from 'node:timers/promises'

const AGAIN_MS = 500

export interface Insistence {
  /** Called before each attempt. Retries continue while it returns true. */
  readonly shouldRetry: () => boolean
  readonly lateMs: number
  /** Called once if no attempt has succeeded within `lateMs`. */
  readonly onLate: (error: Error) => void
}

/** Retries until `attempt` succeeds. @returns null if `shouldRetry` turned false */
export async function insist<T>(attempt: () => Promise<T>, options: Insistence): Promise<T | null> {
  const { shouldRetry, lateMs, onLate } = options
  const late = performance.now() + lateMs
  for (let isReported = false; shouldRetry(); await pause(AGAIN_MS)) {
    try {
      return await attempt()
    } catch (error) {
      if (isReported || performance.now() < late) continue
      isReported = true
      onLate(error as Error)
    }
  }
  return null
}

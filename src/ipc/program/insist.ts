/** For what a program had on a node that went and came back. */
import { setTimeout as pause } from 'node:timers/promises'

const AGAIN_MS = 500

export interface Insistence {
  /** Asked before each try: for as long as this holds, there is another one. */
  readonly isWanted: () => boolean
  readonly lateMs: number
  /** Told once, if nothing has worked for `lateMs`. */
  readonly onLate: (error: Error) => void
}

/** Tries until it works. @returns null if it is not wanted any more */
export async function insist<T>(attempt: () => Promise<T>, options: Insistence): Promise<T | null> {
  const { isWanted, lateMs, onLate } = options
  const late = performance.now() + lateMs
  for (let isReported = false; isWanted(); await pause(AGAIN_MS)) {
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

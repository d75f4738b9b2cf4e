/** An inspector runs any code in a process. So one node that restricts its code bars the inspector for the whole process. */
import { isOwnProcess } from './own-process.ts'

let reason: string | null = null

/** Why this process opens no inspector; null if it may. */
export const inspectorBlockReason = (): string | null => reason

/** Lasts until the process ends, since the node's keys may stay in its memory. */
export function blockInspector(blockReason: string): void {
  if (reason !== null) return
  reason = blockReason
  // Node opens its inspector for this signal, unless the signal has a listener.
  if (isOwnProcess())
    process.on('SIGUSR1', () => {
      if (process.listenerCount('SIGUSR1') === 1)
        process.stderr.write(`SIGUSR1 opens no inspector: ${blockReason}\n`)
    })
}

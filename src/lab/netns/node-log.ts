/** The log of a node whose shared process has died. That process could write its last words only to its own log. */
import { appendFileSync } from 'node:fs'
import type { JournalSummary } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { logEnd } from '../state/log-end.ts'
import { isAlive } from '../state/marks.ts'

/** Most lines that are copied: enough for a stack trace. */
const LINES_MAX = 40

/** Copies the end of the dead process's log to the node's, once. Does nothing for any other node. */
export function completeLog(directory: LabDirectory, { sharedLives }: JournalSummary, node: string): void {
  const incarnation = sharedLives.get(node)
  if (incarnation === undefined || incarnation.state === 'ended' || isAlive(incarnation.process)) return
  const last = logEnd(directory.log(incarnation.process.name))
    .split('\n')
    .slice(-LINES_MAX - 1)
    .join('\n')
  const log = directory.log(node)
  if (!logEnd(log).endsWith(last)) appendFileSync(log, last, { mode: 0o600 })
}

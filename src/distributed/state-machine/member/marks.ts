/** Words for a state machine's entries on the timeline. They name commands, and never show arguments. */
import { LOAD_MARK } from '../backup/loading.ts'
import { readEntry } from '../entries.ts'

const ENTRY_LABELS = {
  open: 'a new session',
  close: 'the end of a session',
  checkpoint: 'a comparison of states',
  verdict: 'the result of a comparison',
  capabilities: 'what all members can run',
  trial: 'a trial of the next version',
} as const

/** Never throws. */
export function describeEntry(machine: string, bytes: Uint8Array): string {
  if (bytes[0] === LOAD_MARK) return `a part of a backup of ${machine}`
  try {
    const entry = readEntry(bytes)!
    if (entry.kind === 'lead' || entry.kind === 'upgrade') return `version ${entry.version} of ${machine}`
    if (entry.kind !== 'calls') return `${ENTRY_LABELS[entry.kind]} in ${machine}`
    if (entry.batches.length === 0) return `the scheduled commands of ${machine} that are due`
    const [first, ...others] = entry.batches.flatMap(({ calls }) => calls)
    if (first === undefined) return `the end of a client's unanswered calls in ${machine}`
    return `${machine}.${first.name.trimEnd()}${others.length === 0 ? '' : ` and ${others.length} more`}`
  } catch {
    return `an unreadable entry of ${machine}`
  }
}

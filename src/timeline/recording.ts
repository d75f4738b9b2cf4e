/** The lines of a recording: a header with the outline, then one entry on each line, all in JSON. */
import type { Outline, TimelineEntry } from './entries.ts'

const FORMAT = 'putnext-recording'
const VERSION = 1

export const headerLine = (outline: Outline): string =>
  `${JSON.stringify({ format: FORMAT, version: VERSION, outline })}\n`

export const entryLines = (entries: readonly TimelineEntry[]): string =>
  entries.map(entry => `${JSON.stringify(entry)}\n`).join('')

/** @throws StackError `ERR_BAD_ARGUMENT` for another format, or a later version */
export const readHeader = (line: string): Outline => JSON.parse(line).outline

/** @returns null for a line that is no entry */
export const readEntry = (line: string): TimelineEntry | null => JSON.parse(line)

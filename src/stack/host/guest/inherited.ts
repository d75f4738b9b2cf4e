/** Finds the parts of this process's start that Node has changed, so that a guest's program inherits the originals. */

import { readFileSync } from 'node:fs'
import { readText } from '../privilege.ts'

const REPLACEMENT_CHARACTER = '\ufffd'
/** The access mode O_WRONLY, as the last octal digit of the flags in proc(5). */
const WRITE_ONLY = /^flags:\s*\d*1$/m

function readProcEntries(file: string): Buffer[] {
  try {
    const entries = readFileSync(`/proc/self/${file}`, 'latin1').split('\0')
    return entries.map(entry => Buffer.from(entry, 'latin1'))
  } catch {
    return []
  }
}

/** Node replaces bytes that are not UTF-8. A text that came from this process's own list gets them back. */
export function originalBytes(texts: readonly string[], file: 'cmdline' | 'environ'): (string | Buffer)[] {
  if (!texts.some(text => text.includes(REPLACEMENT_CHARACTER))) return [...texts]
  const unused = readProcEntries(file)
  // Several entries can give the same text, and a program's arguments are the last ones.
  const restore = (text: string): string | Buffer => {
    const at = text.includes(REPLACEMENT_CHARACTER)
      ? unused.findLastIndex(entry => entry.toString() === text)
      : -1
    return at < 0 ? text : unused.splice(at, 1)[0]!
  }
  return texts.toReversed().map(restore).reverse()
}

/**
 * Whether this process was started with SIGHUP ignored. Node resets ignored signals before any script runs, so only
 * traces are left: the shell names nohup as its command, nohup has made the input unreadable, or the parent ignores it.
 */
export function wasHangupIgnored(): boolean {
  return (
    /(^|\/)nohup$/.test(process.env['_'] ?? '') ||
    WRITE_ONLY.test(readText('/proc/self/fdinfo/0')) ||
    /^SigIgn:\s*\w*[13579bdf]$/m.test(readText(`/proc/${process.ppid}/status`))
  )
}

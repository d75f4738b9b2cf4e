/** Recognizes a script that was given to `putnext copies` without `node`. */
import { findProgram } from '../../../stack/host/privilege.ts'

export const isScript = (word: string): boolean => /^[^=]+\.[cm]?[jt]s$/.test(word)

export const scriptHint = (words: readonly string[]): string =>
  `to profile a script, write: putnext copies -- node ${words.join(' ')}`

/** @returns the command with `node` before it, if it begins with a script that a shell cannot run */
export function withNode(command: string, searchPath: string | undefined): string {
  const word = command.trim().split(/\s/)[0]!
  if (!isScript(word) || /[$`~*?'"]/.test(word)) return command
  const directories = word.startsWith('/') ? '/' : word.includes('/') ? '.' : searchPath
  return findProgram([word], directories) === null ? `node ${command.trim()}` : command
}

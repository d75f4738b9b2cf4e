/** Advice for a lab file or a node file that was given to a command that does not start it. */

import { readFileSync, statSync } from 'node:fs'
import type { CommandSpec } from '../command.ts'
import { formatCommandLine, type LineAdvice, positionalsOf } from './typed-line.ts'

/** The commands whose names suggest that they start a file. */
const PROGRAM_RUNNERS = ['run', 'exec', 'lab exec']

export const isYamlName = (word: string): boolean => /\.ya?ml$/.test(word)

/** Only a lab file has the key `nodes`, in a block or in braces. @returns null if the file cannot be read */
function isLabFile(path: string): boolean | null {
  try {
    return statSync(path).isFile()
      ? /^(?:\s*\{[\s\S]*?)?["']?\bnodes["']?\s*:/m.test(readFileSync(path, 'utf8'))
      : null
  } catch {
    return null
  }
}

export function startFileHint(file: string): string {
  const [lab, node] = [formatCommandLine('lab up', [file]), formatCommandLine('node run', [file])]
  const isLab = isLabFile(file)
  if (isLab === null) return `start a lab file with "${lab}", or a node file with "${node}"`
  return isLab ? `start this lab file with: ${lab}` : `start this node file with: ${node}`
}

export function fileAsProgramAdvice(command: CommandSpec, args: readonly string[]): LineAdvice | null {
  if (!PROGRAM_RUNNERS.includes(command.name)) return null
  const file = positionalsOf(command, args)[0]?.value
  if (file === undefined || !isYamlName(file)) return null
  return {
    message: `"putnext ${command.name}" runs a program, and does not start ${file}`,
    hint: startFileHint(file),
  }
}

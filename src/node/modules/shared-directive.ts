/**
 * The directive `'use shared'`, by which a user's file lets the nodes of a process share its top-level variables. It is
 * read from the text, because a process must know it before the file runs there.
 */
import { readFileSync } from 'node:fs'
import { findModuleFile } from './module-path.ts'

const DIRECTIVE = 'use shared'
/** Space, a comment, `#!` or a directive: what a directive prologue consists of (ECMA-262 §11.2.1). */
const PROLOGUE_PART = /\s+|(?:\/\/|#!).*|\/\*[\s\S]*?\*\/|(['"])(.*?)\1[ \t]*(?:;|$|(?=\/[/*]))/gmy
/** The directive or a string like it, as the first statement of a line. */
const LOOK_ALIKE = /^[ \t]*(['"`]) *use[ _-]*sh[\w -]*\1[ \t]*(?=;|$|\/[/*])/im

/** @returns null if the file cannot be found or read; its import reports that */
function readModuleSource(name: string): string | null {
  try {
    const path = findModuleFile(name, '.')
    return path === null ? null : readFileSync(path, 'utf8')
  } catch {
    return null
  }
}

function hasDirective(text: string): boolean {
  for (const part of text.matchAll(PROLOGUE_PART)) if (part[2] === DIRECTIVE) return true
  return false
}

/** @param name - a file or a package */
export const declaresShared = (name: string): boolean => hasDirective(readModuleSource(name) ?? '')

/** @returns a message if the file seems to mean the directive, but does not have it */
export function directiveProblem(name: string): string | null {
  const text = readModuleSource(name) ?? ''
  const found = hasDirective(text) ? null : LOOK_ALIKE.exec(text)
  if (found === null) return null
  const location = `${name}:${text.slice(0, found.index).split('\n').length}`
  return `${location}: ${found[0].trim()} has no effect; write '${DIRECTIVE}' as the first statement, before the imports`
}

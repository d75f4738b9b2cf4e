/** Reads a failure from the log of a process that can no longer be asked about it. */

import { fileURLToPath } from 'node:url'
import { attempt } from '../../node/base/attempt.ts'
import type { LabDirectory } from './lab-directory.ts'
import { logEnd } from './log-end.ts'

function lastMatch(directory: LabDirectory, name: string, pattern: RegExp): readonly (string | undefined)[] {
  const text = attempt(() => logEnd(directory.log(name))) ?? ''
  return [...text.matchAll(pattern)].at(-1) ?? []
}

/** @returns the stall monitor's report, or null if there is none or the process has gone on since */
export function loggedStall(directory: LabDirectory, name: string): string | null {
  const [, event, text] = lastMatch(directory, name, /^\S+ \w+ node\.(stalled|resumed|started): (.*)$/gm)
  return event === 'stalled' ? text! : null
}

const CRASH_OR_START =
  /^putnext: an uncaught error ended the node: (?:Error: )?(.*)(?:\n +at (?:.*? \()?(.*:\d+):\d+\)?$)?|^\S+ \w+ node\.started: /gm

/** @returns the error that ended a node's last incarnation in a shared process, with its line; null if none did */
export function loggedCrash(directory: LabDirectory, node: string): string | null {
  const [, error, location] = lastMatch(directory, node, CRASH_OR_START)
  if (error === undefined || location === undefined) return error ?? null
  return `${error}, at ${location.replace(/^file:.*(?=:\d+$)/, url => fileURLToPath(url))}`
}

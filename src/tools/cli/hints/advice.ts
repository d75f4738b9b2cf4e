/** Finds the command line that a user meant. This folder is loaded only after an error. */

import { UnknownCommandError } from '../parse.ts'
import { execOnNodeAdvice } from './exec-on-node.ts'
import { impairFlagsAdvice } from './impair-flags.ts'
import { missingNodeAdvice } from './missing-node.ts'
import { fileAsProgramAdvice } from './start-file.ts'
import type { FailedLine, LineAdvice } from './typed-line.ts'
import { unknownCommandHint } from './unknown-command.ts'

/** @returns null if the line has none of the usual mistakes */
export async function adviceFor(error: unknown, line: FailedLine): Promise<LineAdvice | null> {
  const { commands, command, args, host } = line
  if (error instanceof UnknownCommandError) return { hint: unknownCommandHint(error, commands) }
  if (command === null) return null
  return (
    fileAsProgramAdvice(command, args) ??
    impairFlagsAdvice(command, args) ??
    execOnNodeAdvice(command, args, host) ??
    (await missingNodeAdvice(command, args, host))
  )
}

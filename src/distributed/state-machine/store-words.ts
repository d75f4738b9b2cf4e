import { StackError } from '../../stack/base/errors.ts'

/** Rewords a message about a group's members, which is written for the store, for a state machine. */
export const inWordsOfMachine = (text: string, machine: string): string =>
  text
    .replace(/\b(?:the|this) store\b(?!-)/g, `the group of ${machine}`)
    .replace(/\b(a|no|that|its|their|another) store\b(?!-)/g, '$1 group')
    .replace(/a group with "replicated: true"/g, `a member of ${machine}`)
    .replace(/\bservices\.store\b/g, `services.stateMachines.${machine}`)
    .replace(/"putnext cluster (found|add|remove|transfer|witness|members)\b/g, `$& --machine ${machine}`)

/** Rewords the error itself, so that it keeps its class and its outcome. */
export function errorInWordsOfMachine(error: unknown, machine: string): unknown {
  if (!(error instanceof StackError)) return error
  const message = inWordsOfMachine(error.message, machine)
  const stack = error.stack?.replace(error.message, () => message)
  return Object.assign(error, { message, stack, hint: error.hint && inWordsOfMachine(error.hint, machine) })
}

/** The rules that the check tests, and the error for a broken one. */
import { readFileSync } from 'node:fs'
import { errorLocation } from '../../../stack/base/user-code.ts'
import type { StateMachine } from '../definition.ts'

export const RULES = {
  host: "the code reads neither the host's clock nor its random numbers",
  outside: 'all state is in the state',
  query: 'a query changes nothing',
  throws: 'a command that throws has changed nothing',
  values: 'arguments and results arrive as they were sent',
  snapshot: 'a snapshot restores the same state, and the same behaviour',
  migrate: 'migrate gives a state that this version can use',
  ends: 'every call ends',
  calls: 'every command and query is called, and returns at least once',
  once: 'no command is lost or doubled',
  order: 'the history is linearizable',
  recovery: 'the group recovers from the faults',
} as const

export type MachineRule = keyof typeof RULES

interface MistakeDetails {
  /** What to do. */
  readonly hint: string
  /** File and line. */
  readonly location?: string | null
}

export class Mistake extends Error {
  readonly rule: MachineRule
  readonly hint: string
  readonly place: string | null

  constructor(rule: MachineRule, text: string, { hint, location = null }: MistakeDetails) {
    super(text)
    this.rule = rule
    this.hint = hint
    this.place = location
  }
}

/** Finds the line at which a definition names a function. If its text does not show that, it is the definition's line. */
export function hookLocation(machine: StateMachine, hook: string): string | null {
  const site = errorLocation(machine, null)
  const [, file, line] = /^(.*):(\d+)$/.exec(site ?? '') ?? []
  if (file === undefined || !/^\w+$/.test(hook)) return site
  const naming = new RegExp(`(^|[{,])\\s*\\*?${hook}\\s*([(:,]|$)`)
  try {
    const lines = readFileSync(file, 'utf8').split('\n')
    const at = lines.findIndex((text, index) => index + 1 >= Number(line) && naming.test(text))
    return at < 0 ? site : `${file}:${at + 1}`
  } catch {
    return site
  }
}

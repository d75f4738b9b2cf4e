/** The option `--set NAME=VALUE` of the commands that read a lab file. */
import type { OptionSpec } from '../command.ts'
import { UsageError } from '../exit-codes.ts'

export const SET_OPTION: OptionSpec = {
  type: 'string',
  value: 'NAME=VALUE',
  repeat: true,
  summary: 'set a variable of the lab file',
  fallback: 'as in the lab file',
}

/** @throws UsageError for a setting without a name, and for a name that is given twice */
export function parseVariables(settings: readonly string[]): Record<string, string> {
  const variables = new Map<string, string>()
  for (const setting of settings) {
    const [, name, value] = /^([^=]+)=(.*)$/s.exec(setting) ?? []
    if (name === undefined)
      throw new UsageError(`--set ${setting} is not NAME=VALUE`, 'write it as --set loss=2%')
    if (variables.has(name)) throw new UsageError(`--set gives ${name} twice`, 'leave one of them out')
    variables.set(name, value!)
  }
  return Object.fromEntries(variables)
}

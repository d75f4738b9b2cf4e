/** The one-time code with which a node joins. */
import type { Invocation } from '../../../../tools/cli/command.ts'

/** Every user can read a process's arguments, so they are overwritten if the code is among them. */
export function readJoinCode(args: Invocation['args'], host: Invocation['host']): string | undefined {
  const code = args.string('code')
  if (code !== undefined) process.title = 'putnext node'
  return code ?? host.env['PUTNEXT_CODE']
}

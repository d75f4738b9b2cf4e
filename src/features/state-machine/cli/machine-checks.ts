/** Finds the state machines that `putnext module check` tests. A file without any loads no more than this. */
import { isStateMachine, type StateMachine } from '../../../distributed/state-machine/definition.ts'
import type { SeededCheck } from '../../../tools/cli/tool-hooks.ts'

const has = ({ commands, queries }: StateMachine, name: string): boolean =>
  Object.hasOwn({ ...commands, ...queries }, name)

export function machineChecks(exported: Readonly<Record<string, unknown>>): SeededCheck[] {
  const all = [...new Set(Object.values(exported).filter(isStateMachine))]
  // A former version is tested as the start of its upgrade.
  const machines = all.filter(one => !all.some(other => other.upgrade?.from === one))
  const { calls, formerCalls } = exported
  return machines.map(machine => async (invocation, file) => {
    const isOwn = ([name]: [string, unknown]): boolean =>
      has(machine, name) || !machines.some(other => has(other, name))
    const options = {
      calls:
        typeof calls === 'object' && calls !== null
          ? Object.fromEntries(Object.entries(calls).filter(isOwn))
          : calls,
      formerCalls:
        machine.upgrade === undefined && machines.some(other => other.upgrade) ? undefined : formerCalls,
    }
    return (await import('./machine-check.ts')).checkMachine(invocation, file, machine, options as never)
  })
}

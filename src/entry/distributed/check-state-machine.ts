/** The check of state machines, which loads the distributed layer only when it is called. */
import type {
  StateMachineCheckOptions,
  StateMachineCheckReport,
} from '../../distributed/state-machine/check/options.ts'
import type { StateMachine } from '../../distributed/state-machine/definition.ts'
import { refuseFakeTimers } from '../../lab/simulate/node/fake-timers.ts'

/**
 * Tests a state machine in virtual time: alone, for mistakes that would make its members differ, and as a group that
 * goes through partitions, pauses, power-offs and changes of members. See docs/reference/state-machines.md#check-it.
 * @throws StackError `ERR_MODULE_FAULT` for the first mistake, with its place and its `seed`; `ERR_BAD_ARGUMENT`
 */
export async function checkStateMachine<Machine extends StateMachine>(
  machine: Machine,
  options: StateMachineCheckOptions<NoInfer<Machine>> = {},
): Promise<StateMachineCheckReport> {
  refuseFakeTimers()
  await import('../with-plugins.ts')
  const { checkOrReject } = await import('../../distributed/state-machine/check/check.ts')
  return checkOrReject(machine, options as StateMachineCheckOptions)
}

/** The check of state machines, which loads the distributed layer only when it is called. */
import type {
  StateMachineCheckOptions,
  StateMachineCheckReport,
} from '../../distributed/state-machine/check/options.ts'
import type { StateMachine } from '../../distributed/state-machine/definition.ts'
import { refuseFakeTimers } from '../../lab/simulate/node/fake-timers.ts'

/**
 * Tests a state machine in virtual time: alone, for mistakes that would make its members differ, and as a group that
 * goes through partitions, pauses, power-offs, hung disks, wrong clocks, upgrades and changes of members.
 * See docs/distributed/state-machine.md#test-it.
 *
 * Without a network, the check finds these mistakes:
 * - Reading the host's clock or random numbers, in any function of the definition. A logger that reads the clock counts
 *   too, but `console.log` does not.
 * - Using the host's time zone, as with `getDay()` in place of `getUTCDay()`.
 * - State outside the state, such as a counter in a variable of the module.
 * - A query that writes, as with `state.list.sort()`, or a command that changes the state and then throws.
 * - A snapshot that restores another state or other behaviour, a codec that changes a value, or a faulty `migrate`.
 * - A command or query that has no arguments in `calls`, or that always throws.
 *
 * The group runs on the new version alone, so `migrate` is tested only without a network. The check copies the whole
 * state at each step, so let `initial` be small.
 * @throws StackError `ERR_MODULE_FAULT` for the first mistake, with its place and its `seed`; `ERR_BAD_ARGUMENT`
 */
export async function checkStateMachine<Machine extends StateMachine>(
  machine: Machine,
  options: StateMachineCheckOptions<NoInfer<Machine>> = {},
): Promise<StateMachineCheckReport> {
  refuseFakeTimers()
  const { FEATURES } = await import('../features.ts')
  const { checkOrReject } = await import('../../distributed/state-machine/check/check.ts')
  return checkOrReject(FEATURES, machine, options as StateMachineCheckOptions)
}

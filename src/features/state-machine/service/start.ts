/** Loads the definition of a user's state machine, and starts this node's member. */

import { isIP } from 'node:net'
import { parseMemberAddresses } from '../../../distributed/state-machine/addresses.ts'
import {
  connectStateMachine,
  type StateMachineCallOptions,
} from '../../../distributed/state-machine/client/connect.ts'
import { isStateMachine, type StateMachine } from '../../../distributed/state-machine/definition.ts'
import { MachineMember } from '../../../distributed/state-machine/member/member.ts'
import type { RunningService, ServiceContext } from '../../../node/services/declaration.ts'
import { stackAddressOf } from '../../../node/services/options.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { suggestion } from '../../../stack/base/text/did-you-mean.ts'
import type { StateMachineEntries } from './options.ts'

export interface RunningMachine extends RunningService {
  readonly member: MachineMember
  listenAgain(): Promise<void>
  /** Runs one command or query, as a client of the group. */
  call(name: string, argument: unknown, signal: AbortSignal): Promise<unknown>
}

/** @param one - a single machine: the node starts each by itself @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
export async function loadMachine(one: StateMachineEntries, context: ServiceContext): Promise<StateMachine> {
  const [name, { module }] = Object.entries(one)[0]!
  const { path, exported } = await context.importFile(module!)
  const machine = exported['default']
  if (!isStateMachine(machine))
    throw new StackError('ERR_BAD_CONFIG', `${path} defines no state machine`, {
      hint: `write: export default defineStateMachine({ name: '${name}', initial, commands })`,
    })
  if (machine.name !== name)
    throw new StackError('ERR_BAD_CONFIG', `${path} defines the state machine ${machine.name}, not ${name}`, {
      hint: `call the entry ${machine.name}, or change "name" in the definition`,
    })
  return machine
}

export async function startMachine(
  one: StateMachineEntries,
  context: ServiceContext,
): Promise<RunningMachine> {
  const machine = await loadMachine(one, context)
  const { directory, members, port, electionMs, snapshotBytes, from } = one[machine.name]!
  const { host, name, disk } = context.forService(machine.name)
  const addresses = context.addresses()
  const member = await MachineMember.start(host, machine, {
    directory: context.path(directory!),
    addresses,
    stackAddress: stackAddressOf(one[machine.name]),
    members: isSpare(members, addresses) ? undefined : members,
    listed: members && parseMemberAddresses(members, port).map(({ address }) => address),
    from,
    port,
    electionMs,
    snapshotBytes,
    name,
    disk,
  })
  return {
    member,
    health: () => member.health(),
    close: () => member.close(),
    abandon: () => member.abandon(),
    listenAgain: () => member.listen(port),
    async call(call, argument, signal) {
      checkCall(machine, call)
      const client = await connectStateMachine(host, machine, { signal })
      type Method = (argument: unknown, options: StateMachineCallOptions) => Promise<unknown>
      try {
        return await (client as unknown as Record<string, Method>)[call]!(argument, { signal })
      } finally {
        await client.close()
      }
    },
  }
}

/** Whether the node is surely not listed. It then waits to be added, and only its clients use the list. */
const isSpare = (members: readonly string[] = [], addresses: readonly string[]): boolean =>
  addresses.length > 0 &&
  members.every(one => isIP(one) !== 0 && one !== '127.0.0.1' && !addresses.includes(one))

function checkCall({ name, commands, queries }: StateMachine, call: string): void {
  const known = Object.keys({ ...commands, ...queries })
  if (known.includes(call)) return
  const text = `${name} has no command or query ${call}${suggestion(call, known)}`
  throw new StackError('ERR_NOT_FOUND', text, { hint: `it has ${known.join(', ')}`, mayHaveRun: false })
}

/** How a program founds the group of a state machine, and changes its members. */
import type { SocketHost } from '../../rpc/index.ts'
import { requireArgument } from '../../store/client/arguments.ts'
import { ReplicaGroup, type ReplicaGroupOptions } from '../../store/client/replica-group.ts'
import type { StateMachine } from '../definition.ts'
import { STATE_MACHINE_PORT } from '../port.ts'
import { machineGroupWording } from '../wording.ts'
import { linkToMember } from './link.ts'

/**
 * Connects to the members of a state machine, to found its group or to change them.
 * @param machine - its definition, or its name
 * @throws StackError `ERR_BAD_CONFIG` if anything but a member of this machine answers; RpcError if nothing does
 */
export async function connectStateMachineGroup(
  host: SocketHost,
  machine: StateMachine | string,
  options: ReplicaGroupOptions,
): Promise<ReplicaGroup> {
  const call = 'connectStateMachineGroup()'
  const name = typeof machine === 'string' ? machine : machine?.name
  requireArgument(
    typeof name === 'string',
    `${call} needs a definition or a name`,
    'pass it before the options',
  )
  return ReplicaGroup.connect(
    host,
    {
      call,
      port: STATE_MACHINE_PORT,
      connect: endpoint => linkToMember(host, name, endpoint),
      wording: machineGroupWording(name),
    },
    options,
  )
}

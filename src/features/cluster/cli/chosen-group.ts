/** The group that a command of `putnext cluster` is about: a node's store, or one of its state machines. */

import { MachineV1Client, machineV1Procedures } from '../../../distributed/state-machine/machine-types.ts'
import { STATE_MACHINE_PORT } from '../../../distributed/state-machine/port.ts'
import { machineGroupWording } from '../../../distributed/state-machine/wording.ts'
import { type GroupWording, STORE_GROUP } from '../../../distributed/store/protocol/group-wording.ts'
import { STORE_PORT } from '../../../distributed/store/protocol/port.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import type { CalledGroup, StoreTarget } from '../../shared/cli/remote/node-store-caller.ts'
import { storeAddresses } from '../../shared/cli/remote/store-address.ts'
import type { ProductStatus } from '../../shared/product-types.ts'
import { localMachines } from '../../state-machine/service/options.ts'

interface ChosenGroup {
  /** Null for the store. */
  readonly machine: string | null
  readonly port: number
}

/** The flags of a command. */
interface GroupChoice {
  readonly machine: string | undefined
  readonly port: number | undefined
}

/**
 * Without `--machine`, a node's store comes first.
 * @throws StackError `ERR_NOT_FOUND`, UsageError
 */
export function selectGroup(
  node: string,
  { store, stateMachines }: Partial<Pick<ProductStatus['services'], 'store' | 'stateMachines'>>,
  { machine, port }: GroupChoice,
): ChosenGroup {
  const running = localMachines(stateMachines ?? {})
  const names = running.map(([name]) => name).join(', ')
  const matching = running.filter(([name, entry]) =>
    machine === undefined ? (port === undefined ? store == null : port === entry.port) : name === machine,
  )
  if (matching.length > 1)
    throw new UsageError(`${node} runs several state machines: ${names}`, 'choose one: --machine NAME')
  const [found] = matching
  if (found !== undefined) return { machine: found[0], port: port ?? found[1].port }
  if (machine === undefined) return { machine: null, port: port ?? STORE_PORT }
  throw new StackError('ERR_NOT_FOUND', `${node} does not run the state machine ${machine}`, {
    hint: names === '' ? hintFor(machine) : `it runs ${names}`,
  })
}

async function chooseGroup(invocation: Invocation, node: string): Promise<ChosenGroup> {
  const { args, host } = invocation
  const choice = { machine: args.string('machine'), port: args.number('port') }
  if (storeAddresses(node, STORE_PORT, host.env) === null) {
    const { services }: ProductStatus = await nodeClient(invocation, node).status()
    const chosen = selectGroup(node, services, choice)
    const [other] = localMachines(services.stateMachines ?? {})[0] ?? []
    if (chosen.machine === null && choice.port === undefined && other !== undefined)
      invocation.out.note(`this is about the store of ${node}; for its state machine, add --machine ${other}`)
    return chosen
  }
  const { machine = null, port = machine === null ? STORE_PORT : STATE_MACHINE_PORT } = choice
  return { machine, port }
}

/** A command whose group has been chosen. */
export interface GroupInvocation extends Invocation {
  /** Null for the store. */
  readonly machine: string | null
  readonly wording: GroupWording
  readonly target: Pick<StoreTarget, 'port' | 'group'>
}

/** Runs a command on the chosen group. */
export const onGroup =
  (
    run: (invocation: GroupInvocation) => Promise<void>,
    nodeIn = (args: Invocation['args']) => args.required('NODE'),
  ): CommandRun =>
  async invocation => {
    const { machine, port } = await chooseGroup(invocation, nodeIn(invocation.args))
    if (machine === null) return run({ ...invocation, machine, wording: STORE_GROUP, target: { port } })
    const wording = machineGroupWording(machine)
    return run({ ...invocation, machine, wording, target: { port, group: calledMachine(machine) } })
  }

const hintFor = (machine: string): string =>
  `a node runs it if its file has services: {stateMachines: {${machine}: {module: PATH, directory: PATH}}}; in a lab, list the node under the machine's members or spares`

const calledMachine = (machine: string): CalledGroup => ({
  name: `state machine ${machine}`,
  hint: hintFor(machine),
  leader: machineV1Procedures.leader,
  apiOf(rpc) {
    const api = new MachineV1Client(rpc)
    // Another machine may have the port, and its procedures for members do not name it.
    const describe = async () => {
      const { machine: found, group } = await api.describe()
      if (found === machine) return group
      throw new StackError('ERR_NOT_FOUND', `the state machine ${found} answers there, not ${machine}`, {
        hint: 'check the address and the port',
        mayHaveRun: false,
      })
    }
    return {
      leader: () => api.leader(),
      members: describe,
      found: () => describe().then(() => api.found()),
      changeMembers: request => describe().then(() => api.changeMembers(request)),
    }
  },
})

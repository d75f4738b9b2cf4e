/** Status, pings and faults of a lab on several machines: asks all machines at once, and merges their answers. */

import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { rulesOf } from '../file/events/actions.ts'
import type { FaultState } from '../file/events/differences.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { machineOf } from '../topology/placement.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'
import type { Reached } from './all-pairs.ts'
import { askMachine, type MachineRequest, type MachineResults } from './machine-request.ts'
import { mergeFaults, mergeStatus } from './merge.ts'
import type { LabStatus } from './status.ts'

/** @returns the answers by machine @throws StackError that names the machines that failed, once all have answered */
async function queryMachines<Request extends MachineRequest>(
  directory: LabDirectory,
  { machines }: Topology,
  request: Request,
  signal?: AbortSignal,
): Promise<MachineResults[Request['kind']][]> {
  const { names } = machines!
  const answers = await Promise.allSettled(names.map((_, at) => askMachine(directory, at, request, signal)))
  const results = answers.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  if (results.length === names.length) return results
  signal?.throwIfAborted()
  const failures = answers.flatMap((result, at) =>
    result.status === 'rejected' ? { name: names[at]!, error: result.reason as StackError } : [],
  )
  const { error: first } = failures[0]!
  if (results.length === 0 && failures.every(({ error }) => error.message === first.message)) throw first
  const lines = failures.map(({ name, error }) => `on the machine ${name}: ${error.message}`)
  const code = first instanceof StackError ? first.code : 'ERR_HOST'
  if (request.kind !== 'apply') throw new StackError(code, lines.join('\n'), { cause: first })
  const applied = names.filter((_, at) => answers[at]!.status === 'fulfilled')
  const summary = applied.length === 0 ? 'failed' : `was applied only on ${applied.join(', ')}`
  throw new StackError(code, [`the fault ${summary}`, ...lines].join('\n  '), {
    cause: first,
    hint: `repeat the command, or undo all faults: putnext lab fault reset --lab ${directory.lab}`,
  })
}

export async function multiMachineStatus(directory: LabDirectory, topology: Topology): Promise<LabStatus> {
  return mergeStatus(directory, topology, await queryMachines(directory, topology, { kind: 'status' }))
}

export async function multiMachineFaults(directory: LabDirectory, topology: Topology): Promise<FaultState> {
  return mergeFaults(await queryMachines(directory, topology, { kind: 'faults' }))
}

/** Each machine pings from its own nodes. @returns the results in the order of a lab on one machine */
export async function multiMachinePing(
  directory: LabDirectory,
  topology: Topology,
  signal?: AbortSignal,
  sample: number | null = null,
): Promise<Reached[]> {
  const { pause = [], ended = [] } = (await multiMachineFaults(directory, topology)).nodes
  const results = await queryMachines(
    directory,
    topology,
    { kind: 'ping', stopped: [...pause, ...ended], sample },
    signal,
  )
  const order = new Map(topology.nodes.map(({ name }, at) => [name, at]))
  return results.flat().sort((a, b) => order.get(a.from)! - order.get(b.from)!)
}

/**
 * Applies the fault of a node on the node's machine, and any other fault on all machines.
 * @param signal - interrupts only the fault of a node, since any other would be left half applied
 * @returns the state before and after. For the fault of a node, it has only the nodes of that machine.
 * @throws StackError that says which machines have the fault, if only some do
 */
export async function applyToMachines(
  features: Features,
  directory: LabDirectory,
  topology: Topology,
  event: LabEvent,
  signal?: AbortSignal,
): Promise<[FaultState, FaultState]> {
  const request = { kind: 'apply', event } as const
  if (rulesOf(features, event.action).targets[0] === 'node')
    return await askMachine(directory, machineOf(topology, event.targets[0]!), request, signal)
  const states = await queryMachines(directory, topology, request)
  return [mergeFaults(states.map(([before]) => before)), mergeFaults(states.map(([, after]) => after))]
}

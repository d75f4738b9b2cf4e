/** Declares the service `stateMachines`: the members of users' replicated state machines. */
import * as v from 'valibot'
import { parseMemberAddresses } from '../../../distributed/state-machine/addresses.ts'
import { STATE_MACHINE_PORT } from '../../../distributed/state-machine/port.ts'
import { RAFT_RULE } from '../../../distributed/store/protocol/port.ts'
import {
  declareService,
  type NodeOutline,
  type OptionProblem,
  onTcp,
} from '../../../node/services/declaration.ts'
import { addressHidesMember, addressNeedsKernel } from '../../../node/services/options.ts'
import {
  localMachines,
  machineEntry,
  machinesByName,
  type StateMachineEntries,
  type StateMachineEntry,
} from './options.ts'

const options = v.pipe(
  v.optional(
    v.union(
      [v.literal(false), machinesByName(machineEntry)],
      'must be {NAME: {module: PATH, directory: PATH, members: [ADDRESS]}}, or false',
    ),
    false,
  ),
  v.transform((given): StateMachineEntries | null => (given === false ? null : given)),
  v.description(
    'Your own state machines, replicated with Raft. Write {NAME: {module: PATH, directory: PATH, members: [ADDRESS]}}',
  ),
)

/** Whether a machine would share its rule in `trust.allow`, and its place in the status, with something else. */
export const isServiceName = (name: string, services: NodeOutline['services']): boolean =>
  name === 'rpc' ||
  name === RAFT_RULE ||
  [services, services['own'], services['programs']].some(names => Object.hasOwn(Object(names), name))

export const nameTakenText = (name: string): string =>
  `${name} is the name of a service too: give the machine another name, here and as "name" in its definition`

function problemOf(entry: StateMachineEntry): OptionProblem | null {
  try {
    if (entry.members !== undefined) parseMemberAddresses(entry.members, entry.port, Error)
  } catch (error) {
    return { key: 'members', message: (error as Error).message }
  }
  if (entry.module !== undefined)
    return entry.directory === undefined
      ? { message: 'a member keeps its log on disk: add directory: PATH' }
      : addressNeedsKernel(entry)
  const [key] = Object.keys(entry).filter(key => key !== 'members' && key !== 'port')
  if (key !== undefined) return { key, message: 'is for a node that runs the machine: add module: PATH' }
  return entry.members === undefined
    ? { message: 'add module and directory to run the machine here, or members to call it' }
    : null
}

export const stateMachines = declareService({
  grants: 'data',
  options,
  required: ['a module', 'NAME: {module: PATH, directory: PATH}'],
  inLab: { '*.module': 'module', '*.directory': 'own-folder', '*.members': 'node', '*.from': 'callers' },
  split: all => Object.fromEntries(localMachines(all).map(([name, entry]) => [name, { [name]: entry }])),
  entryOf: one => Object.values(one)[0]!,
  ports: all => localMachines(all).flatMap(([, entry]) => onTcp(entry)),
  rpcPort: STATE_MACHINE_PORT,
  usesUdpToo: true,
  locksFiles: true,
  workload: 'off-heap',
  underTrust: { obeysCallers: true, hosted: Object.keys, rules: { [RAFT_RULE]: ['node:*'] } },
  loadsCode: true,
  check(all, node) {
    for (const [name, entry] of Object.entries(all)) {
      const problem = isServiceName(name, node.services)
        ? { message: nameTakenText(name) }
        : (problemOf(entry) ?? addressHidesMember(entry, node))
      if (problem !== null) return { ...problem, key: problem.key ? `${name}.${problem.key}` : name }
    }
    return null
  },
  dryRun: async (one, context) => (await import('./start.ts')).loadMachine(one, context),
  async start(one, context) {
    const load = () => import('./start.ts')
    return (await (context.still?.(load) ?? load())).startMachine(one, context)
  },
  // With `kernel: true` a member still listens on the node too, where the other members reach it.
  listenAgain: (_, running) => running.listenAgain(),
})

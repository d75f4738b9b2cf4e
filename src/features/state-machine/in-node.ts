/** The state machines of a node: where its clients find them, and their entries in its status and metrics. */
import { isIP } from 'node:net'
import { configuredMembers, parseMemberAddresses } from '../../distributed/state-machine/addresses.ts'
import type { MachineMember } from '../../distributed/state-machine/member/member.ts'
import type { StateMachineStatus } from '../../distributed/state-machine/member/start.ts'
import type { NodeFeature } from '../../node/node-feature.ts'
import { gauge } from '../../node/status/metrics.ts'
import type { ProductConfig, ProductNode, ProductServices } from '../shared/product-types.ts'
import { stateMachines } from './service/declaration.ts'
import type { StateMachineEntry } from './service/options.ts'

export const machineMembersOf = ({ services }: ProductNode): [name: string, member: MachineMember][] =>
  [...services.hostedBy(stateMachines)].map(([name, { member }]) => [name, member])

/** A node that runs a machine can ask its own member, also when all the listed ones have been replaced. */
function addressesFor({ module, members = [], port }: StateMachineEntry) {
  const own = module === undefined || members.includes('127.0.0.1') ? [] : ['127.0.0.1']
  return parseMemberAddresses([...own, ...members], port)
}

export const stateMachinesInNode: Partial<NodeFeature> = {
  // A program in another process has only the node's names to find the members by.
  complete(config: ProductConfig) {
    const named = Object.entries(config.services.stateMachines ?? {})
      .map(([name, { members = [] }]) => [name, members.filter(one => isIP(one) !== 0)] as const)
      .filter(([, addresses]) => addresses.length > 0)
    return named.length === 0
      ? config
      : { ...config, hosts: { ...Object.fromEntries(named), ...config.hosts } }
  },
  aroundServices: ({ runtime }) => ({
    prepare({ stateMachines }: ProductServices) {
      const entries = Object.entries(stateMachines ?? {})
      configuredMembers.set(runtime, new Map(entries.map(([name, entry]) => [name, addressesFor(entry)])))
      return undefined
    },
  }),
  status(node) {
    const all = machineMembersOf(node).map(([name, member]) => [name, member.status()])
    return all.length === 0 ? {} : { stateMachines: Object.fromEntries(all) }
  },
  gauges(node) {
    const all = machineMembersOf(node).map(([, member]) => member.status())
    const machineGauge = (
      name: string,
      help: string,
      read: (status: StateMachineStatus) => number | boolean,
    ) =>
      gauge(
        `putnext_state_machine_${name}`,
        help,
        all.map(status => ({ labels: { machine: status.name }, value: Number(read(status)) })),
      )
    return [
      machineGauge('has_leader', 'Whether this member knows a leader.', ({ hasLeader }) => hasLeader),
      machineGauge('is_leader', 'Whether this member leads.', ({ role }) => role === 'leader'),
      machineGauge(
        'fault',
        'Whether its state or version keeps this member from serving.',
        one => one.fault !== null,
      ),
      machineGauge(
        'applied',
        'Index of the last entry that this member has applied.',
        ({ applied }) => applied,
      ),
      machineGauge('sessions', 'Number of the sessions of clients.', ({ sessions }) => sessions),
    ]
  },
}

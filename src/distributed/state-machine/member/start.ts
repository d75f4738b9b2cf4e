/** Starts a member of a replicated state machine from a program. */

import { currentAddresses } from '../../../node/network/live-addresses.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import { DEFAULT_CALLERS, isAddressOrPrefix } from '../../../stack/socket/caller-gate.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { checkOptions, requireArgument } from '../../store/client/arguments.ts'
import { checkNames, formatEndpoint, isAddress, parseMemberAddresses } from '../addresses.ts'
import { isStateMachine, type StateMachine } from '../definition.ts'
import { STATE_MACHINE_PORT } from '../port.ts'
import { MachineMember } from './member.ts'
import { ownAddress } from './own-address.ts'
import type { StateMachineMember, StateMachineMemberOptions } from './types.ts'

export type { StateMachineMember, StateMachineMemberOptions, StateMachineStatus } from './types.ts'

const CALL = 'startStateMachine()'
/** The same as in a node file. */
const RANGES = { port: [1, 65_535], electionMs: [10, 60_000], snapshotBytes: [1_024, 2 ** 40] } as const
const NAME_MAX = 63

/** What a `Node` has, and a host with the kernel's sockets lacks. */
type NodeParts = Partial<
  { readonly name: string; readonly disk: Disk } & Parameters<typeof currentAddresses>[0]
>

/**
 * Starts one member of a replicated state machine. It resolves when the member listens, and does not wait for the
 * other members. See docs/distributed/state-machine.md#deploy-it.
 *
 * With `trust`, the member admits other members by the rule `raft`, and clients by the rule `rpc`.
 * @param host - a node, or `kernelHost()`
 * @throws StackError `ERR_ADDR_IN_USE`; `ERR_BUSY` if another program has the directory; `ERR_CONFLICT` if it has other
 * data; `ERR_NOT_SUPPORTED` if the group runs a later version
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { Node, checkNodeConfig } from 'putnext/node'
 * import { connectStateMachine, defineStateMachine, startStateMachine } from 'putnext/state-machine'
 *
 * const machine = defineStateMachine({
 *   name: 'tickets',
 *   initial: () => ({ sold: 0 }),
 *   commands: { buy: state => ++state.sold },
 *   queries: { sold: state => state.sold },
 * })
 * const folder = mkdtempSync('/tmp/tickets-')
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const members = ['127.0.0.1'] // A real group has three or five.
 * const member = await startStateMachine(node, machine, { directory: `${folder}/data`, members })
 * const tickets = await connectStateMachine(node, machine, { members })
 * await Promise.all([tickets.buy(), tickets.buy()])
 * console.log(await tickets.sold())
 * await tickets.close()
 * await member.close()
 * await node.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * 2
 * ```
 */
export async function startStateMachine(
  host: SocketHost,
  machine: StateMachine,
  options: StateMachineMemberOptions,
): Promise<StateMachineMember> {
  requireArgument(
    isStateMachine(machine),
    `${CALL} needs a state machine`,
    'pass the result of defineStateMachine()',
  )
  check(options)
  if (options.members !== undefined)
    checkNames(host, parseMemberAddresses(options.members, options.port ?? STATE_MACHINE_PORT))
  const { runtime } = host
  const { name, disk = new HostMachine().beginLife().disk, network } = host as NodeParts
  const addresses = network === undefined ? undefined : currentAddresses({ network })
  const member = await MachineMember.start(host, machine, {
    ...options,
    disk,
    addresses,
    fromLocation: `the options of ${CALL}`,
    name: name ?? memberName(host, options),
  })
  const abandon = (): void => void member.abandon()
  runtime.ends.add(abandon)
  const close = (): Promise<void> => member.close().finally(() => runtime.ends.delete(abandon))
  return { status: () => member.status(), health: () => member.health(), close, [Symbol.asyncDispose]: close }
}

/** A member that is on no node is named after its address. */
function memberName(
  host: SocketHost,
  { members, address, port = STATE_MACHINE_PORT }: StateMachineMemberOptions,
): string {
  const listed = members === undefined ? [] : parseMemberAddresses(members, port)
  return formatEndpoint({ address: ownAddress(host, listed, { address, port }).address, port }).slice(
    -NAME_MAX,
  )
}

function check(options: StateMachineMemberOptions): void {
  const hasDirectory = typeof options?.directory === 'string' && options.directory !== ''
  requireArgument(
    hasDirectory,
    `${CALL} needs a directory`,
    "as in { directory: 'data', members: ['n1', 'n2', 'n3'] }",
  )
  checkOptions(CALL, options, ['directory', 'members', 'address', 'from', ...Object.keys(RANGES)])
  for (const [key, [min, max]] of Object.entries(RANGES)) {
    const value = options[key as keyof typeof RANGES] ?? min
    requireArgument(
      Number.isInteger(value) && value >= min && value <= max,
      `${CALL}: ${key} is ${value}`,
      `give a whole number from ${min} to ${max}`,
    )
  }
  const { address = 'localhost', from = [] } = options
  requireArgument(
    from === 'anyone' ||
      (Array.isArray(from) && from.every(one => one === DEFAULT_CALLERS || isAddressOrPrefix(one))),
    `${CALL}: from must be a list of addresses and prefixes, or 'anyone'`,
    "as in from: ['10.0.0.0/24']",
  )
  requireArgument(
    isAddress(address),
    `${CALL}: address must be a name or an IP address`,
    'give the port as "port"',
  )
}

/** How a program founds the group of a store or a state machine, and changes its members. */
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { GroupWording } from '../protocol/group-wording.ts'
import { STORE_PORT } from '../protocol/port.ts'
import { abortable, type StoreCallOptions, stopIfAborted } from './abortable.ts'
import { checkOptions, requireArgument } from './arguments.ts'
import { Group, type LinkToGroup } from './group.ts'
import { LeaderLink, type MemberAddress } from './leader-link.ts'
import { asMayHaveRun } from './unanswered.ts'

/** Where to find a group. */
export interface ReplicaGroupOptions {
  /** Address of a member, or of the node that is to found the group. The other members are learned from it. */
  readonly address: string
  /** The port there, and that of new members. Default: 7379 for a store, and 7386 for a state machine. */
  readonly port?: number
  /** Gives up connecting. It has no effect on later calls. */
  readonly signal?: AbortSignal | undefined
}

/** A member of a group, as its leader sees it. @sealed */
export interface ReplicaInfo {
  readonly id: bigint
  readonly name: string
  readonly address: string
  readonly port: number
  /** False while a new member catches up. */
  readonly votes: boolean
  readonly leads: boolean
  /** Number of log entries that it lacks. */
  readonly behind: number
  /** True if it does not answer the leader. */
  readonly silent: boolean
}

/** What differs between the groups of stores and of state machines. */
export interface GroupAccess {
  /** The public function, for messages. */
  readonly call: string
  readonly port: number
  connect(endpoint: MemberAddress): Promise<LinkToGroup>
  /** Default: those for a store. */
  readonly wording?: GroupWording
}

/**
 * The members of a replicated store or state machine. Its calls do what the `putnext cluster` commands do. Each fails
 * after 30 seconds without progress, and its error's `mayHaveRun` says whether the members may have changed.
 * @sealed
 */
export class ReplicaGroup {
  private readonly host: SocketHost
  private readonly link: LinkToGroup
  private readonly kind: GroupAccess
  private isClosed = false

  private constructor(host: SocketHost, link: LinkToGroup, kind: GroupAccess) {
    this.host = host
    this.link = link
    this.kind = kind
  }

  /** @internal */
  static async connect(
    host: SocketHost,
    kind: GroupAccess,
    options: ReplicaGroupOptions,
  ): Promise<ReplicaGroup> {
    requireArgument(
      typeof options?.address === 'string',
      `${kind.call} needs an address`,
      'as in { address: "10.77.1.2" }',
    )
    checkOptions(kind.call, options, ['address', 'port', 'signal'])
    const { address, port = kind.port, signal } = options
    const connect = () => kind.connect({ address, port })
    const link = await abortable(signal, false, connect, late => late.close())
    return new ReplicaGroup(host, link, { ...kind, port })
  }

  /**
   * Founds a new group on the node that was contacted, and then adds the others one by one.
   * @param others - as for {@link add}
   * @throws StackError `ERR_ALREADY` if that node belongs to a group. After a failure in the middle, go on with `add`
   */
  async found(
    others: readonly (string | { readonly address: string; readonly port: number })[] = [],
    options: StoreCallOptions = {},
  ): Promise<void> {
    requireArgument(
      Array.isArray(others),
      'found() takes a list of the other members',
      'found(["10.77.1.3"])',
    )
    const endpoints = others.map(other => this.parseEndpoint(other))
    await this.run('found()', options, true, async group => {
      await group.bootstrap()
      for (const endpoint of endpoints)
        await group.add(endpoint).catch(error => {
          throw asMayHaveRun(error)
        })
    })
  }

  /** Lists the members. It waits for a leader, and is empty before the group is founded. */
  async members(options: StoreCallOptions = {}): Promise<ReplicaInfo[]> {
    const { members } = await this.run('members()', options, false, group => group.membersFromLeader())
    return [...members]
  }

  /**
   * Adds a node whose directory is new, and waits until it has the log and a vote. It replaces a dead member of the
   * same name.
   * @param member - its address, alone or with its port
   */
  async add(
    member: string | { readonly address: string; readonly port: number },
    options: StoreCallOptions = {},
  ): Promise<void> {
    const endpoint = this.parseEndpoint(member)
    await this.run('add()', options, true, group => group.add(endpoint))
  }

  /** Removes a member, unless the others would have no majority. @param member - its ID, name or address */
  async remove(member: bigint | string, options: StoreCallOptions = {}): Promise<void> {
    checkName(member)
    await this.run('remove()', options, true, group => group.remove(member))
  }

  /** Makes a member the leader. @param member - its ID, name or address */
  async transferTo(member: bigint | string, options: StoreCallOptions = {}): Promise<void> {
    checkName(member)
    await this.run('transferTo()', options, true, group => group.transferLeadership(member))
  }

  /** Disconnects. The group goes on running. */
  async close(): Promise<void> {
    this.isClosed = true
    this.link.close()
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  private parseEndpoint(member: string | MemberAddress): MemberAddress {
    const { address, port } =
      typeof member === 'string' ? { address: member, port: this.kind.port } : { ...member }
    const isEndpoint = typeof address === 'string' && Number.isInteger(port)
    requireArgument(isEndpoint, 'a new member is an address, or { address, port }', 'add("10.77.1.3")')
    return { address, port }
  }

  private async run<T>(
    call: string,
    options: StoreCallOptions,
    changes: boolean,
    action: (group: Group) => Promise<T>,
  ): Promise<T> {
    checkOptions(call, options, ['signal'])
    const beforeCall = (): void => {
      stopIfAborted(options)
      if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', 'the connection to the group is closed')
    }
    const group = Group.fromLink(this.host, this.link, { beforeCall, wording: this.kind.wording })
    return abortable(options.signal, changes, () => action(group))
  }
}

function checkName(member: unknown): void {
  const isName = typeof member === 'string' || typeof member === 'bigint'
  requireArgument(isName, 'a member is given by its ID, name or address', 'members() lists them')
}

/**
 * Connects to the members of a replicated store, to found it or to change them.
 * @throws RpcError if nothing answers at the address
 */
export const connectStoreGroup = (host: SocketHost, options: ReplicaGroupOptions): Promise<ReplicaGroup> =>
  ReplicaGroup.connect(
    host,
    {
      call: 'connectStoreGroup()',
      port: STORE_PORT,
      connect: endpoint => LeaderLink.connect(host, [endpoint], { staysWithFirst: true }),
    },
    options,
  )

/** Finds the leader of a state machine. */
import { backoff, delay } from '../../../stack/base/delay.ts'
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { type RpcCaller, RpcError, type SocketHost } from '../../rpc/index.ts'
import type { MemberAddress } from '../../store/client/identity.ts'
import { LeaderLink } from '../../store/client/leader-link.ts'
import { LEADER_UNREACHABLE, REACH_LEADER_HINT } from '../../store/client/leaderless.ts'
import { type DescribeReply, MachineV1Client, MemberStage, type MembersReply } from '../machine-types.ts'
import { describeMember, refusalToError } from '../refusal.ts'

/** First and longest time for one address to accept a connection, in ms. It doubles with each round. */
const CONNECT_MS = 1_000
const CONNECT_MS_MAX = 16_000
/** Pause between two rounds, in ms. */
const RETRY_MS = 100

/** A client of the RPC program that accepts only the members of one machine. */
class MachineApi extends MachineV1Client {
  readonly describeAt: (endpoint?: MemberAddress) => Promise<DescribeReply>

  constructor(rpc: RpcCaller, name: string) {
    super(rpc)
    this.describeAt = endpoint => describeMember(rpc, name, endpoint)
  }

  override async members(): Promise<MembersReply> {
    return (await this.describeAt()).group
  }
}

export type MachineLink = LeaderLink<MachineApi>

const machineProgram = (name: string) => ({ apiOf: (rpc: RpcCaller) => new MachineApi(rpc, name) })

/** Connects to one member, which need not be in a group yet. */
export async function linkToMember(
  host: SocketHost,
  name: string,
  endpoint: MemberAddress,
): Promise<MachineLink> {
  const link = await LeaderLink.connectTo(host, machineProgram(name), [endpoint], { staysWithFirst: true })
  try {
    // A link checks its connections only once it knows a group.
    await link.call('answer', api => api.describeAt(link.endpoint))
    return link
  } catch (error) {
    link.close()
    throw error
  }
}

/** The part of a link that a client's calls use. */
export type CallLink = Pick<
  MachineLink,
  'call' | 'callPinned' | 'backOff' | 'moves' | 'leaderlessReason' | 'otherStore' | 'close'
>

const PERMANENT_CODES: readonly ErrorCode[] = ['ERR_BAD_ARGUMENT', 'ERR_ACCESS', 'ERR_MSG_TOO_LONG']
const TRANSIENT_CODES: readonly ErrorCode[] = ['ERR_BUSY', 'ERR_DISK_FULL']

/** Whether another attempt may succeed. A server that sheds load answers SYSTEM_ERR. */
export const isTemporary = (error: unknown): error is StackError =>
  error instanceof RpcError
    ? error.outcome === 'answered'
      ? error.status === 'SYSTEM_ERR'
      : !PERMANENT_CODES.includes(error.code)
    : error instanceof StackError && TRANSIENT_CODES.includes(error.code)

export const unreachableError = (): StackError =>
  new StackError('ERR_BUSY', LEADER_UNREACHABLE, { hint: REACH_LEADER_HINT })

/** The wait for a first leader, which its owner ends. */
export interface LeaderSearch {
  isFinished: boolean
  /** Why the last attempt failed. */
  lastError: StackError | null
}

/**
 * Resolves when a leader has answered, so that the link knows the group's id before it carries a call.
 * @returns null if the search was ended
 */
export async function linkToLeader(
  host: SocketHost,
  name: string,
  endpoints: readonly MemberAddress[],
  search: LeaderSearch,
): Promise<MachineLink | null> {
  const program = machineProgram(name)
  let link: MachineLink | null = null
  for (let round = 0; !search.isFinished; round++)
    try {
      const timeoutMs = backoff(CONNECT_MS, CONNECT_MS_MAX, round)
      link ??= await LeaderLink.connectTo(host, program, endpoints, { timeoutMs, staysWithFirst: true })
      await learnGroupId(link)
      // The first connection holds calls back while its server is down, which would hide that they are not done.
      link.current.drop()
      if (!search.isFinished) return link
    } catch (error) {
      if (!isTemporary(error) || host.runtime.gone !== null) {
        link?.close()
        throw error
      }
      search.lastError = link?.leaderlessReason === 'out-of-reach' ? unreachableError() : error
      await (link?.backOff() ?? delay(host.runtime, RETRY_MS))
    }
  link?.close()
  return null
}

async function learnGroupId(link: MachineLink): Promise<void> {
  const { current } = link
  const { group, founding } = await link.call('answer', api => api.describeAt(current.endpoint))
  if (group.stage === MemberStage.LEADING && group.cluster !== 0n && founding === '')
    return link.pinCluster(group.cluster, current)
  const reason = group.stage === MemberStage.WAITING ? 'waiting' : 'not-leader'
  throw refusalToError({ reason, detail: founding, mayHaveRun: false })
}

/**
 * Finds a group's leader for a command that has reached a follower through a published port or a tunnel. The address
 * that the follower names may mean nothing on this machine.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { MemberStage, type MembersReply } from '../../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { NodeService } from './node-calls.ts'

/** Pause between two queries of one address, in ms. */
const PAUSE_MS = 100

interface LeaderQuery {
  /** The leader's own address. */
  readonly leader: NodeService
  /** The addresses that the user gave, and the one of them that is asked first. */
  readonly endpoints: readonly NodeService[]
  readonly preferred: NodeService
  /** A follower names a dead leader too, until its election timeout. */
  readonly limitMs: number
  readonly signal: AbortSignal
  members(endpoint: NodeService, signal: AbortSignal): Promise<MembersReply>
}

/**
 * @returns the first address at which the leader answers; null if `preferred` no longer follows it
 * @throws StackError `ERR_HOST_UNREACHABLE`
 */
export async function leaderCaller(search: LeaderQuery): Promise<NodeService | null> {
  const { leader: named, endpoints, preferred } = search
  const done = new AbortController()
  const signal = AbortSignal.any([search.signal, done.signal])
  let leader = 'its leader'
  let cause: unknown
  const poll = async (endpoint: NodeService): Promise<NodeService | null> => {
    for (; ; await delay(PAUSE_MS, undefined, { signal }))
      try {
        const { stage, members } = await search.members(endpoint, signal)
        if (endpoint === named || stage === MemberStage.LEADING) return endpoint
        if (endpoint !== preferred) continue
        const member = members.find(({ leads, address }) => leads && address === named.address)
        if (member === undefined) return null
        leader = `its leader ${member.name}`
      } catch (error) {
        if (endpoint !== named) continue
        // The call itself will report the denial.
        if (error instanceof StackError && error.code === 'ERR_ACCESS') return endpoint
        cause = error
      }
  }
  const isOther = ({ address, port }: NodeService): boolean =>
    address !== preferred.address || port !== preferred.port
  const timeOut = async (): Promise<never> => {
    await delay(search.limitMs, undefined, { signal })
    const follower = `${preferred.address} port ${preferred.port} is a follower of the ${named.name}`
    const message = `${follower}, and this machine does not reach ${leader} at ${named.address} port ${named.port}`
    throw new StackError('ERR_HOST_UNREACHABLE', message, {
      cause,
      hint: 'list the published ports of all members, with commas between them; or name a node of the lab, as LAB/NODE',
    })
  }
  try {
    return await Promise.race([...[named, preferred, ...endpoints.filter(isOther)].map(poll), timeOut()])
  } catch (error) {
    search.signal.throwIfAborted()
    throw error
  } finally {
    done.abort()
  }
}

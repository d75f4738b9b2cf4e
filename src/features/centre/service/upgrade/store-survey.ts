/**
 * Asks the members of replicated stores during an upgrade, as a client would. A member cannot notice that clients do
 * not reach it, and only a leader knows which members it can rely on.
 */
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import type { MemberAddress } from '../../../../distributed/store/client/identity.ts'
import { keyOfEndpoint } from '../../../../distributed/store/client/member-connection.ts'
import { queryMember } from '../../../../distributed/store/client/query-member.ts'
import type { MembersReply } from '../../../../distributed/store/protocol/store-types.ts'
import type { StoreObservations } from './quorum.ts'

/** Least time between two questions to one member, in ms. */
const QUERY_INTERVAL_MS = 1_000

interface MemberQuery {
  answer: MembersReply | null
  failure: string | null
  /** When to ask next; infinite while a question is pending. */
  dueMs: number
}

export class StoreSurvey {
  private readonly host: SocketHost
  /** By address. It has only the nodes of the last call, and the members in their last answers. */
  private queries = new Map<string, MemberQuery>()

  constructor(host: SocketHost) {
    this.host = host
  }

  /**
   * Sends the questions that are due, and returns the answers so far.
   * @param endpoints - the address of each node's member, by the node's name
   */
  poll(endpoints: ReadonlyMap<string, MemberAddress>, nowMs: number): StoreObservations {
    const before = this.queries
    this.queries = new Map()
    const visit = (endpoint: MemberAddress): MemberQuery => {
      const key = keyOfEndpoint(endpoint)
      const one = this.queries.get(key) ?? before.get(key) ?? { answer: null, failure: null, dueMs: nowMs }
      this.queries.set(key, one)
      if (nowMs >= one.dueMs) void this.query(endpoint, one, nowMs)
      return one
    }
    const byNode = new Map([...endpoints].map(([name, endpoint]) => [name, visit(endpoint)]))
    const listed = [...byNode.values()].flatMap(({ answer }) => answer?.members ?? [])
    for (const member of listed) {
      const one = visit(member)
      // A node with several links may report an address at which the centre does not reach its store.
      if (byNode.get(member.name)?.answer === null && one.answer !== null) byNode.set(member.name, one)
    }
    return { byNode, all: [...this.queries.values()] }
  }

  private async query(endpoint: MemberAddress, query: MemberQuery, nowMs: number): Promise<void> {
    query.dueMs = Number.POSITIVE_INFINITY
    try {
      query.answer = await queryMember(this.host, endpoint, api => api.members())
      query.failure = null
    } catch (error) {
      query.failure = (error as Error).message
    }
    query.dueMs = nowMs + QUERY_INTERVAL_MS
  }
}

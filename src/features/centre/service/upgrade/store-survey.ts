/**
 * Asks the members of replicated stores during an upgrade, as a client would. A member cannot notice that clients do
 * not reach it, and only a leader knows which members it can rely on.
 */
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { askMember } from '../../../../distributed/store/client/ask-member.ts'
import type { MemberAddress } from '../../../../distributed/store/client/identity.ts'
import { keyOfEndpoint } from '../../../../distributed/store/client/member-connection.ts'
import type { MembersReply } from '../../../../distributed/store/protocol/store-types.ts'
import type { StoreSightings } from './quorum.ts'

/** Least time between two questions to one member, in ms. */
const ASK_EVERY_MS = 1_000

interface Asked {
  answer: MembersReply | null
  failure: string | null
  /** When to ask next; infinite while a question is pending. */
  dueMs: number
}

export class StoreSurvey {
  private readonly host: SocketHost
  /** By address. It has only the nodes of the last call, and the members in their last answers. */
  private asked = new Map<string, Asked>()

  constructor(host: SocketHost) {
    this.host = host
  }

  /**
   * Sends the questions that are due, and returns the answers so far.
   * @param endpoints - the address of each node's member, by the node's name
   */
  poll(endpoints: ReadonlyMap<string, MemberAddress>, nowMs: number): StoreSightings {
    const before = this.asked
    this.asked = new Map()
    const visit = (endpoint: MemberAddress): Asked => {
      const key = keyOfEndpoint(endpoint)
      const one = this.asked.get(key) ?? before.get(key) ?? { answer: null, failure: null, dueMs: nowMs }
      this.asked.set(key, one)
      if (nowMs >= one.dueMs) void this.ask(endpoint, one, nowMs)
      return one
    }
    const ofNodes = new Map([...endpoints].map(([name, endpoint]) => [name, visit(endpoint)]))
    const listed = [...ofNodes.values()].flatMap(({ answer }) => answer?.members ?? [])
    for (const member of listed) {
      const one = visit(member)
      // A node with several links may report an address at which the centre does not reach its store.
      if (ofNodes.get(member.name)?.answer === null && one.answer !== null) ofNodes.set(member.name, one)
    }
    return { ofNodes, all: [...this.asked.values()] }
  }

  private async ask(endpoint: MemberAddress, asked: Asked, nowMs: number): Promise<void> {
    asked.dueMs = Number.POSITIVE_INFINITY
    try {
      asked.answer = await askMember(this.host, endpoint, api => api.members())
      asked.failure = null
    } catch (error) {
      asked.failure = (error as Error).message
    }
    asked.dueMs = nowMs + ASK_EVERY_MS
  }
}

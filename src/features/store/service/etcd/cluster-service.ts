/** etcd's Cluster service: lists and changes the members. */
import { isIP } from 'node:net'
import { type MethodHandler, unaryHandler } from '../../../../distributed/grpc/exchange.ts'
import { GrpcError } from '../../../../distributed/grpc/status.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { asEtcdError, etcdError, failIf } from './errors.ts'
import { type EtcdMember, type EtcdMembership, type EtcdStore, urlOf } from './etcd-store.ts'
import { clusterMethods } from './messages/cluster.ts'
import { headerOf } from './responses.ts'

const PEER_URL = /^https?:\/\/([^/]+):(\d+)$/

export function clusterService(store: EtcdStore): MethodHandler[] {
  /** This member's own list may be out of date. */
  const latest = async (): Promise<readonly EtcdMember[]> =>
    store.membership === null ? store.members : withMembershipErrors(() => membership().latest())
  const membership = (): EtcdMembership => {
    if (store.membership !== null) return store.membership
    throw refusal('one node has this store alone; "putnext cluster found" makes one of several nodes')
  }
  const membersResponse = (members: readonly EtcdMember[]) => ({ header: headerOf(store, 0n), members })
  return [
    unaryHandler(clusterMethods.list, async ({ linearizable }) =>
      membersResponse(linearizable ? await latest() : store.members),
    ),
    unaryHandler(clusterMethods.add, async ({ peerUrls, isLearner }) => {
      failIf(peerUrls.length === 0 || peerUrls.some(url => !PEER_URL.test(url)), 'member-bad-urls')
      const endpoint = parseEndpoint(peerUrls[0]!)
      const url = urlOf(endpoint.address, endpoint.port)
      const before = (await latest()).filter(one => one.peerUrls.includes(url))
      const id = await withMembershipErrors(() =>
        membership()
          .add(endpoint, isLearner)
          .catch(error => {
            if (!(error instanceof StoreRefusal && error.reason === 'member-unreachable')) throw error
            failIf(before.length > 0, 'member-exists')
            throw refusal(
              `no store waits at ${url}: start that node first, with "replicated: true" and a new directory, and add it then`,
            )
          }),
      )
      // Compare IDs, not addresses: a node that lost its disk rejoins as a new member at the same address.
      failIf(
        before.some(one => one.id === id),
        'member-exists',
      )
      // The node was added, even if the leader has been lost since.
      const members = await latest().catch(() => store.members)
      return { ...membersResponse(members), member: requireMember(members, id) }
    }),
    unaryHandler(clusterMethods.remove, async ({ id }) => {
      const members = await latest()
      requireMember(members, id)
      failIf(members.length === 1, 'not-enough-members')
      await withMembershipErrors(() => membership().remove(id))
      return membersResponse(members.filter(one => one.id !== id))
    }),
    unaryHandler(clusterMethods.update, async ({ id, peerUrls }) => {
      const members = await latest()
      const { peerUrls: before, name } = requireMember(members, id)
      if (peerUrls.length === before.length && peerUrls.every(url => before.includes(url)))
        return membersResponse(members)
      throw refusal(
        `the address of ${name} is that of its first link: change it there, start the node again, and take it in with "putnext cluster add"`,
      )
    }),
    unaryHandler(clusterMethods.promote, async ({ id }) => {
      failIf(!requireMember(await latest(), id).isLearner, 'not-learner')
      // Always refuse: a learner is promoted automatically once it has caught up, so this one is still behind.
      throw etcdError('learner-behind')
    }),
  ]
}

function requireMember(members: readonly EtcdMember[], id: bigint): EtcdMember {
  const member = members.find(one => one.id === id)
  if (member === undefined) throw etcdError('member-not-found')
  return member
}

const refusal = (text: string): GrpcError => new GrpcError('FAILED_PRECONDITION', `etcdserver: ${text}`)

function parseEndpoint(url: string): { readonly address: string; readonly port: number } {
  const [, host, port] = PEER_URL.exec(url)!
  const address = host!.replace(/^\[(.*)\]$/, '$1')
  if (isIP(address) === 0) throw refusal(`"${address}" is not an address: write it as http://10.77.1.2:7379`)
  return { address, port: Number(port) }
}

/** Converts the errors of a call on the members to those that clients get. */
export async function withMembershipErrors<T>(action: () => Promise<T>): Promise<T> {
  try {
    return await action()
  } catch (error) {
    if (!(error instanceof StoreRefusal)) throw asEtcdError(error)
    failIf(error.reason === 'member-missing', 'member-not-found')
    throw refusal([error.message, error.hint].filter(Boolean).join('; '))
  }
}

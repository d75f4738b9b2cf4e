/** Distinguishes a client's own store from others. A store is known by its id: an address may later serve another. */

import { StackError } from '../../../stack/base/errors.ts'
import type { ServerCheck } from '../../rpc/client/checked-client.ts'
import { refuseIfOld } from '../../rpc/unknown-procedure.ts'
import { keyOf } from '../protocol/bytes.ts'
import { STORE_GROUP } from '../protocol/group-wording.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { MemberStage, type MembersReply, StoreV1Client, type Txn } from '../protocol/store-types.ts'
import { unwrapTxnReply } from '../state/replies.ts'
import { LOADING_KEY } from '../users/centre-keys.ts'
import { readRange } from './pages.ts'

export interface MemberAddress {
  readonly address: string
  readonly port: number
}

/** Another store that was found at an address. */
export interface ForeignStore {
  readonly endpoint: MemberAddress
  readonly cluster: bigint
  /**
   * - `successor`: it was restored from a backup of the client's store.
   * - `loading`: a backup is being loaded into it, so it is not known yet whether it will be one.
   * - `unloaded`: it is empty, or its backup named no store, so it may yet become a successor.
   */
  readonly kind: 'successor' | 'loading' | 'unloaded' | 'unrelated'
}

/** Least time for which further given addresses may take to report which store they serve, in ms. */
export const AGREE_MS = 1_000
/** Time for which an address must have had no member before a successor elsewhere is used, in ms. */
export const ABSENT_MS = 10_000

/** Most former stores that are remembered. */
const USED_MAX = 64

/** The ids of the stores that a client has used, the present one first, after it has moved to a successor. */
export const usedAfterMove = (used: readonly bigint[], successor: bigint): readonly bigint[] =>
  [successor, ...used].slice(0, USED_MAX)

/** Smallest revision at which a load of a backup begins. */
const LOADED_REVISION = 1_000_000n

/** Asks another store how it is related to the client's. @param used - ids of the stores that the client has used */
export async function kindOf(api: StoreV1Client, used: readonly bigint[]): Promise<ForeignStore['kind']> {
  const [predecessors, { keys, compacted }] = await Promise.all([
    api.predecessors().catch(refuseIfOld('another store at that address')),
    api.status(),
  ])
  if (predecessors.some(id => used.includes(id))) return 'successor'
  const hasJumped = compacted >= LOADED_REVISION
  if (hasJumped && (await isLoading(api).catch(() => false))) return 'loading'
  return predecessors.length === 0 && (keys === 0n || hasJumped) ? 'unloaded' : 'unrelated'
}

async function isLoading(api: StoreV1Client): Promise<boolean> {
  const read = async (txn: Txn) => unwrapTxnReply(await api.txn({ txn, holder: null, request: null }))
  return (await readRange(read, { key: keyOf(LOADING_KEY) })).range.values.length > 0
}

/** The store that a connection leads to, in a form that JSON can carry. */
export interface FoundStore {
  /** Its id in decimal; `0` if the node does not know one. */
  readonly cluster: string
  readonly members: readonly MemberAddress[]
}

/**
 * The check for callers that make a connection for each call.
 * @param cluster - id of the only store that passes; with 0, every server does
 */
export const expectStore =
  (cluster: bigint, onFound: (found: FoundStore) => void): ServerCheck =>
  async server => {
    const pendingReply = new StoreV1Client(server).members()
    const reply = await (cluster === 0n ? pendingReply.catch(() => null) : pendingReply)
    if (reply === null) return
    onFound({
      cluster: `${reply.cluster}`,
      members: reply.members.map(({ address, port }) => ({ address, port })),
    })
    if (cluster !== 0n && reply.cluster !== cluster) throw notMember(reply)
  }

/** The failure of a connection that must not carry calls. It is temporary, since other addresses may have members. */
export function notMember({ cluster, stage }: MembersReply, cause?: Error): StackError {
  const unknown = stage === MemberStage.WAITING ? 'the node waits for a store' : 'no member leads'
  return new StackError('ERR_BUSY', `${cluster === 0n ? unknown : 'another store answers'} there`, { cause })
}

export const formatEndpoint = ({ address, port }: MemberAddress): string => `${address} port ${port}`

/** The error of a client that finds only other stores. It is not temporary. */
export class OtherStore extends StoreRefusal {
  override readonly hint: string

  /** @param mayHaveRun - whether the client's own store may have acted on the call */
  constructor(
    own: bigint,
    { endpoint, cluster }: Omit<ForeignStore, 'kind'>,
    mayHaveRun: boolean,
    wording = STORE_GROUP,
  ) {
    super('other-store', mayHaveRun, wording)
    this.message = `another ${wording.noun} answers at ${formatEndpoint(endpoint)}: its id is ${cluster}, and no member of the ${wording.noun} ${own} answers`
    const succession = `. If that store was restored from a backup of this one, run "putnext kv id NODE --succeeds ${own}"`
    this.hint = `start the members, or connect anew${wording === STORE_GROUP ? succession : ''}`
  }
}

/** The error for given addresses of which one serves another store than the rest. */
export const mixedStores = (one: MemberAddress, other: MemberAddress): StackError =>
  new StackError(
    'ERR_BAD_CONFIG',
    `${formatEndpoint(one)} and ${formatEndpoint(other)} serve different stores`,
    {
      hint: 'name only members of one store: "putnext cluster members" lists them',
    },
  )

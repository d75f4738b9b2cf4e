/**
 * The keys of clusters, moving services and file locks that grant a right to act, as a store knows them; see
 * `cluster/names.ts`, `moving/stored.ts` and `nfs/locks.x`. Others take over once such a key no longer names its holder.
 * If a foreign write has caused that, the holder may still be acting, so they have to wait.
 */
import { type KeyValue, type Operation, OperationKind } from './store-types.ts'

const PRESENCE = /^member\/[^/]+\/here\/[^/]+$/
const DECISION = /^(member\/[^/]+\/)(?:view$|work\/)/
const RUNNING = /^service\/[^/]+\/running$/

export const isPresence = (key: string): boolean => PRESENCE.test(key)
export const isRunningKey = (key: string): boolean => RUNNING.test(key)
export const isFileLock = (key: string): boolean => key.startsWith('nfs-lock/')
export const isViewKey = (key: string): boolean => DECISION.exec(key)?.[0].endsWith('/view') === true

/** @returns the prefix of a cluster's keys, if the key is its view or one of its pieces; otherwise null */
export const decidedCluster = (key: string): string | null => DECISION.exec(key)?.[1] ?? null

/** @returns the incarnation of a view's master or a piece's owner, as in `cluster/member.x`; 0n if there is none */
export function ownerIncarnation({ key, value }: KeyValue): bigint {
  const data = new DataView(value.buffer, value.byteOffset, value.length)
  const afterString = (at: number): number => at + 4 + 4 * Math.ceil(data.getUint32(at) / 4)
  try {
    if (!isViewKey(key)) return value.length === 28 ? data.getBigInt64(0) : 0n
    let at = 12
    for (let seats = data.getUint32(8); seats > 0; seats--) at = afterString(afterString(at)) + 8
    return data.getBigInt64(at)
  } catch {
    return 0n
  }
}

/** True if one of the operations can write a key for which `test` is true. */
export function putsAny(
  operations: readonly Operation[],
  test: (key: string, lease: bigint) => boolean,
): boolean {
  return operations.some(operation =>
    operation.kind === OperationKind.TXN
      ? putsAny(operation.txn.success, test)
      : operation.kind === OperationKind.PUT && test(operation.put.key, operation.put.lease),
  )
}

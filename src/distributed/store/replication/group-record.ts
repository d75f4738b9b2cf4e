/**
 * Says which group a log belongs to, and what that group runs. The record is the first command of a plain state's log.
 * With the members after it, it is also the first part of each snapshot.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { MEMBERS_MARK } from '../raft/members.ts'

/** First byte of a record. JSON follows. */
export const RECORD_MARK = 254
const FORMAT = 1
const START = '{"groupFormat":'

export interface ReplicaRecord {
  readonly cluster: bigint
  readonly identity: string
  /** As `writeMembers` gives them; null in an entry. */
  readonly members: Uint8Array | null
}

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export function writeRecord({ cluster, identity, members }: ReplicaRecord): Uint8Array {
  const text = encoder.encode(JSON.stringify({ groupFormat: FORMAT, cluster: `${cluster}`, identity }))
  return Uint8Array.from([RECORD_MARK, ...text, ...(members ?? [])])
}

/** @returns null for other bytes @throws StackError `ERR_NOT_SUPPORTED` if a later version wrote it */
export function readRecord(bytes: Uint8Array): ReplicaRecord | null {
  if (bytes[0] !== RECORD_MARK || decoder.decode(bytes.subarray(1, 1 + START.length)) !== START) return null
  // UTF-8 never has the byte with which the members begin.
  const end = bytes.indexOf(MEMBERS_MARK)
  const { groupFormat, cluster, identity } = JSON.parse(
    decoder.decode(bytes.subarray(1, end < 0 ? undefined : end)),
  )
  if (groupFormat !== FORMAT)
    throw new StackError('ERR_NOT_SUPPORTED', 'the log has data from a later version of Putnext', {
      hint: 'use the version that wrote it',
    })
  return { cluster: BigInt(cluster), identity, members: end < 0 ? null : bytes.slice(end) }
}

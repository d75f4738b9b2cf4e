/**
 * Putnext's internal keys in an etcd cluster. They sort after all other keys, and are excluded from every range. Keys
 * attached to a lease are deleted with it.
 */
import { refuseIf } from '../../../../distributed/store/protocol/refusal.ts'

/** Prefix of the reserved keys. The byte 0xff never occurs in UTF-8. */
const RESERVED = '\xff\xff'
const PUTNEXT_PREFIX = `${RESERVED}putnext/`
const ID_DIGITS = 16
/** Hexadecimal digits of a safe integer in JavaScript. */
const NUMBER_DIGITS = 14
const OPEN_RANGE_END = '\0'

const idText = (id: bigint): string => BigInt.asUintN(64, id).toString(16).padStart(ID_DIGITS, '0')
const numberText = (number: number): string => number.toString(16).padStart(NUMBER_DIGITS, '0')

/** Key that holds the cookie of a lease's holder. */
export const holderKey = (lease: bigint): string => `${PUTNEXT_PREFIX}lease/${idText(lease)}`
/** Key that names the entry of a queue whose turn it is. */
export const turnKey = (queue: string): string => `${PUTNEXT_PREFIX}turn/${queue}`
/** Key that exists if a session's change was applied. */
export const doneKey = (session: bigint, number: number): string =>
  `${PUTNEXT_PREFIX}done/${idText(session)}/${numberText(number)}`
/** Key that exists if a session's client no longer waits for any change below `number`. */
export const settledKey = (session: bigint, number: number): string =>
  `${PUTNEXT_PREFIX}settled/${idText(session)}/${numberText(number)}`
/** End of the range of a session's settled keys. */
export const settledEnd = (session: bigint): string => `${PUTNEXT_PREFIX}settled/${idText(session)}0`

export interface EtcdRange {
  readonly key: string
  readonly rangeEnd: string
}

/** Converts a range for etcd, excluding the reserved keys. @throws StoreRefusal `key-empty`, `etcd-key` */
export function toEtcdRange(key: string, end: string): EtcdRange {
  refuseIf(key === '' && end === '', 'key-empty')
  refuseIf(key >= RESERVED, 'etcd-key')
  const isOpen = end === OPEN_RANGE_END || end > RESERVED
  return { key: key === '' ? '\0' : key, rangeEnd: isOpen ? RESERVED : end }
}

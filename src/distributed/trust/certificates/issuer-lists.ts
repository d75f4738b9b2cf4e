/**
 * The revocation lists that a holder keeps of one issuer. A Putnext authority never withdraws a revocation, so a number
 * that came from a wrong clock is no reason to ignore one: a list with a lower number adds to the newest list.
 */

import { toPem } from '../../../stack/base/text/pem.ts'
import { type Certificate, certificatesPem } from './certificate.ts'
import { holdersOf, type Revocation, type RevocationList } from './revocation-list.ts'

/** Most lists that are kept beside the newest. Those with the lowest numbers are dropped. */
const LOWER_LISTS_MAX = 8

interface LowerList {
  readonly list: RevocationList
  /** Its entries that no list with a higher number has had. */
  readonly added: readonly Revocation[]
}

export interface IssuerLists {
  /** The issuer's certificate and those above it, without the root. */
  readonly authorities: readonly Certificate[]
  readonly newest: RevocationList
  /** The highest number first. */
  readonly lower: readonly LowerList[]
}

export const isOlderList = (list: RevocationList, other: RevocationList): boolean =>
  list.number === other.number ? list.fromMs < other.fromMs : list.number < other.number

/** A lower list stays until a newer one has its entries, so a replay of the newest list cancels no revocation. */
export function withList(
  last: IssuerLists | undefined,
  list: RevocationList,
  authorities: readonly Certificate[],
): IssuerLists {
  if (last === undefined) return { authorities, newest: list, lower: [] }
  const isOlder = isOlderList(list, last.newest)
  const newest = isOlder ? last.newest : list
  const arrived = isOlder && list.namesNodes ? [{ list, added: [...list.revoked.values()] }] : []
  const seen = new Set(newest.revoked.keys())
  const lower = [...last.lower, ...arrived]
    .sort((a, b) => Number(b.list.number - a.list.number))
    .flatMap(one => {
      const added = one.added.filter(({ serial }) => !seen.has(serial))
      for (const { serial } of added) seen.add(serial)
      return added.length === 0 ? [] : { list: one.list, added }
    })
  return { authorities, newest, lower: lower.slice(0, LOWER_LISTS_MAX) }
}

/** The newest list, with the entries of all. */
export function listInForce({ newest, lower }: IssuerLists): RevocationList {
  if (lower.length === 0) return newest
  const entries = [...newest.revoked.values(), ...lower.flatMap(({ added }) => added)]
  return {
    ...newest,
    revoked: new Map(entries.map(entry => [entry.serial, entry])),
    holders: holdersOf(entries),
  }
}

/**
 * The lists of Putnext authorities, as a file from which `applyRevocationFile` restores them. The latest comes first,
 * since reading ends at a list whose root is no longer trusted.
 */
export const listsPem = (all: Iterable<IssuerLists>): string =>
  [...all]
    .filter(({ newest }) => newest.namesNodes)
    .sort((a, b) => b.newest.fromMs - a.newest.fromMs)
    .flatMap(({ authorities, newest, lower }) => [
      ...[newest, ...lower.map(({ list }) => list)].map(({ der }) => toPem('X509 CRL', der)),
      certificatesPem(authorities),
    ])
    .join('')

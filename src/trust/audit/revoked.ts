/** Looks up the certificates of an audit log in revocation lists. */
import type { CertificatePath } from '../certificates/chain.ts'
import { BACKDATE_MS } from '../certificates/issue.ts'
import { isListOf, type RevocationList } from '../certificates/revocation-list.ts'

/** A list rounds its times down to a second. */
const ROUNDING_MS = 1_000

/** @returns the time from which a certificate of the path is revoked, in ms since 1970; Infinity if none is */
export function revokedFromMs(path: CertificatePath, lists: readonly RevocationList[]): number {
  const times = path.slice(1).flatMap((authority, at) => {
    const { serial, uris, fromMs } = path[at]!
    return lists
      .filter(list => isListOf(list, authority))
      .flatMap(({ revoked, holders }) => [
        ...[revoked.get(serial)].flatMap(one => one?.atMs ?? []),
        ...uris.flatMap(uri => holders.get(uri)?.atMs ?? []).filter(atMs => fromMs + BACKDATE_MS < atMs),
      ])
  })
  return Math.min(...times) + ROUNDING_MS
}

/** Looks up the certificates of an audit log in revocation lists. */
import type { CertificatePath } from '../certificates/chain.ts'
import { isListOf, type RevocationList, revocationOfHolder } from '../certificates/revocation-list.ts'

/** A list rounds its times down to a second. */
const ROUNDING_MS = 1_000

/**
 * @param lists - each must be signed by a trusted authority
 * @returns the time from which a certificate of the path is revoked, in ms since 1970; Infinity if none is
 */
export function revokedFromMs(path: CertificatePath, lists: readonly RevocationList[]): number {
  const entries = lists.flatMap(list => [
    revocationOfHolder(list, path[0]!),
    ...path.slice(1).map((above, at) => (isListOf(list, above) ? list.revoked.get(path[at]!.serial) : null)),
  ])
  const times = entries.flatMap(one => one?.atMs ?? [])
  return Math.min(...times) + ROUNDING_MS
}

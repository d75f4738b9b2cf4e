/**
 * Verifies chains of certificates (RFC 5280 §6). {@link trustedPath} does the costly part, which depends on neither
 * time nor connection and so can be cached; the other checks are a few comparisons.
 * A leaf must not have `CA:TRUE`. Every issuer must have it, except a root of X.509 version 1.
 */
import { type Certificate, identityOf, quoteHolder } from './certificate.ts'
import { type CertificateError, certificateError } from './faults.ts'
import { isAcceptedKey } from './keys.ts'
import { checkNameConstraints } from './name-constraints.ts'
import { coversName, isSameName } from './names.ts'
import { isSignedBy } from './signature.ts'

/** Largest number of certificates that a peer may send. */
export const CHAIN_LENGTH_MAX = 8
/** Most offered certificates that one search follows. Without a bound, a peer could make it take exponential time. */
const STEPS_MAX = 100

/** A holder's certificate, each issuer in turn, and a trusted root last. */
export type CertificatePath = readonly Certificate[]

export const hasIssued = (issuer: Certificate, one: Certificate): boolean =>
  isSameName(issuer.subject, one.issuer) &&
  isAcceptedKey(issuer.publicKey) &&
  isSignedBy(one.signed, issuer.publicKey)

/**
 * Finds the path from the first certificate to a root, and checks signatures, keys and the limits of each authority.
 * @param chain - the holder's certificate, then authorities in any order
 * @param nowMs - among several paths, one that is valid at this time is preferred
 * @throws CertificateError
 */
export function trustedPath(
  chain: readonly Certificate[],
  roots: readonly Certificate[],
  nowMs?: number,
): CertificatePath {
  const [holder, ...offered] = chain
  if (holder === undefined) throw certificateError('absent')
  if (chain.length > CHAIN_LENGTH_MAX) throw certificateError('too-long', CHAIN_LENGTH_MAX)
  const isRoot = (one: Certificate) => roots.some(root => root.fingerprint === one.fingerprint)
  // Roots first; among renewals of one authority, the one that lasts longest.
  const all = [roots, offered].flatMap(some => some.toSorted((a, b) => b.untilMs - a.untilMs))
  const issuersOf = new Map<Certificate, Certificate[]>()
  const errors: unknown[] = []
  let steps = 0
  const pathsAbove = (path: CertificatePath): CertificatePath[] => {
    const last = path.at(-1)!
    try {
      checkStrength(last, isRoot(last))
      if (isRoot(last)) {
        for (let at = 1; at < path.length; at++) checkAuthority(path[at]!, path.slice(0, at))
        return [path]
      }
      const unvisited = all.filter(one => path.every(({ fingerprint }) => fingerprint !== one.fingerprint))
      if (!issuersOf.has(last))
        issuersOf.set(
          last,
          all.filter(one => hasIssued(one, last)),
        )
      const issuers = issuersOf.get(last)!.filter(one => unvisited.includes(one))
      if (issuers.length === 0) throw missingIssuer(last, unvisited, path.length === 1)
      return issuers.flatMap(one => (isRoot(one) || steps++ < STEPS_MAX ? pathsAbove([...path, one]) : []))
    } catch (error) {
      errors.push(error)
      return []
    }
  }
  const paths = pathsAbove([holder])
  if (paths.length === 0) throw errors[0]
  return paths.find(path => nowMs === undefined || validityError(path.slice(1), nowMs) === null) ?? paths[0]!
}

function checkStrength(one: Certificate, isRoot: boolean): void {
  if (!isAcceptedKey(one.publicKey)) throw certificateError('weak-key', one)
  // A root is trusted because it was configured, so its signature does not matter.
  if (!isRoot && one.signed.scheme.keyType === null) throw certificateError('weak-signature', one)
  if (one.unknownCritical.length > 0) throw certificateError('unknown-extension', one)
}

function missingIssuer(
  one: Certificate,
  candidates: readonly Certificate[],
  isHolder: boolean,
): CertificateError {
  if (hasIssued(one, one)) return certificateError(isHolder ? 'self-signed' : 'unknown-root', one)
  const named = candidates.filter(({ subject }) => isSameName(subject, one.issuer))
  if (named.length === 0) return certificateError(isHolder ? 'missing-intermediate' : 'unknown-issuer', one)
  const weak = named.find(({ publicKey }) => !isAcceptedKey(publicKey))
  if (weak !== undefined) return certificateError('weak-key', weak)
  const isOther = one.issuerKeyId !== null && named.every(({ keyId }) => keyId !== one.issuerKeyId)
  return certificateError(isOther ? 'other-root' : 'bad-signature', one)
}

function checkAuthority(authority: Certificate, below: readonly Certificate[]): void {
  if (!authority.isAuthority) throw certificateError('not-authority', authority)
  if (authority.keyUsages?.includes('keyCertSign') === false)
    throw certificateError('may-not-sign', authority)
  // RFC 5280 §6.1.4 l: the certificate with which an authority changes its own key does not count.
  const counted = below.slice(1).filter(one => !isSameName(one.subject, one.issuer))
  if (authority.pathLength !== null && counted.length > authority.pathLength)
    throw certificateError('path-length', authority)
  for (const one of below) checkNameConstraints(authority, one)
}

/** @returns the error if a certificate of the path is not valid at this time */
export function validityError(path: CertificatePath, nowMs: number): CertificateError | null {
  // From the root down: renewing a certificate does not help if its authority has expired.
  for (let at = path.length - 1; at >= 0; at--) {
    const one = path[at]!
    if (nowMs < one.fromMs) return certificateError('not-yet-valid', one, nowMs)
    if (nowMs <= one.untilMs) continue
    if (at > 0) return certificateError('authority-expired', one)
    return certificateError('expired', quoteHolder(one), one.untilMs, identityOf(one).kind === 'person')
  }
  return null
}

/**
 * Checks that the holder may take this role in a handshake, under this name or address.
 * @throws CertificateError
 */
export function checkUse(path: CertificatePath, role: 'client' | 'server', name?: string): void {
  const holder = path[0]!
  if (holder.isAuthority && path.length > 1) throw certificateError('authority-as-peer', holder)
  if (holder.keyUsages?.includes('digitalSignature') === false) throw certificateError('key-usage', holder)
  // As in OpenSSL and browsers, an authority's purposes limit all certificates below it.
  for (const one of path)
    if (one.purposes?.includes(role) === false) throw certificateError('purpose', one, role)
  if (name === undefined || coversName(holder, name)) return
  const hasNames = holder.dnsNames.length + holder.addresses.length > 0
  throw certificateError(hasNames ? 'wrong-name' : 'no-names', holder, name)
}

/** {@link Credentials} in memory. Key, roots and revocation lists can be replaced while connections use them. */

import { createHash } from 'node:crypto'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import type { CertifiedKey, Credentials } from '../credentials.ts'
import {
  type Certificate,
  certificatesPem,
  identityOf,
  parseCertificates,
  quoteHolder,
} from './certificate.ts'
import { type CertificatePath, CHAIN_LENGTH_MAX, checkUse, trustedPath, validityError } from './chain.ts'
import { certificateError } from './faults.ts'
import { type IssuerLists, isOlderList, listInForce, withList } from './issuer-lists.ts'
import { OfferedChains } from './offered-chains.ts'
import { isListOf, type RevocationList, revocationOfHolder } from './revocation-list.ts'

/** Number of verified chains that are remembered. The least recently used one is forgotten first. */
export const VERIFIED_CHAINS_MAX = 1_024

/** Options of `new HeldCredentials()`. */
export interface HeldCredentialsOptions {
  /** The trusted roots, parsed or as PEM. */
  readonly roots: string | readonly Certificate[]
  readonly own?: CertifiedKey | null
  /** Time of day, in ms since 1970. */
  readonly wallMs: () => number
}

/** All that may change in credentials. It can be sent to another thread. @sealed */
export interface CredentialState {
  readonly own: CertifiedKey | null
  readonly roots: string
  readonly lists: ReadonlyMap<string, RevocationList>
}

interface VerifiedChain {
  readonly path: CertificatePath
  readonly identity: PeerIdentity
}

/**
 * {@link Credentials} that are kept in memory. The key, the trusted roots and the revocation lists can be replaced
 * while connections use them.
 */
export class HeldCredentials implements Credentials {
  /** The trusted roots, as PEM. */
  roots = ''
  /** The trusted roots, parsed. */
  rootCertificates: readonly Certificate[] = []
  /** Called after a revocation list was applied. @internal */
  onRevocations: (() => void) | null = null
  /** Called after the key, the roots or a revocation list was replaced. */
  onChange: (() => void) | null = null
  /** The lists from which those in force are made, by the hash of their issuer's key. @internal */
  readonly issuerLists = new Map<string, IssuerLists>()
  private ownKey: CertifiedKey | null
  private readonly wallMs: () => number
  private parsedOwn: (VerifiedChain & { readonly own: CertifiedKey }) | null = null
  private readonly offered = new OfferedChains()
  /** By a hash of the chain's bytes. */
  private readonly verified = new BoundedMap<string, VerifiedChain>(VERIFIED_CHAINS_MAX)
  /** By an identity's array of groups, which copies of that identity share. */
  private readonly paths = new WeakMap<PeerIdentity['groups'], CertificatePath>()
  /** The newest list of each authority, by the hash of its key. */
  private readonly lists = new Map<string, RevocationList>()

  constructor({ roots, own = null, wallMs }: HeldCredentialsOptions) {
    this.ownKey = own
    this.wallMs = wallMs
    this.replaceRoots(typeof roots === 'string' ? parseCertificates(roots, 'the root') : roots)
  }

  /** Assign a new object to renew: later handshakes use it. */
  get own(): CertifiedKey | null {
    return this.ownKey
  }

  set own(key: CertifiedKey | null) {
    this.ownKey = key
    callGuarded(() => this.onChange?.())
  }

  /** @internal */
  get state(): CredentialState {
    return { own: this.own, roots: this.roots, lists: this.lists }
  }

  /** Takes over the state of other credentials, which have verified its lists. @internal */
  follow({ own, roots, lists }: CredentialState): void {
    if (roots !== this.roots) this.replaceRoots(parseCertificates(roots, 'the root'))
    if (own?.chain !== this.own?.chain) this.own = own
    for (const [signer, list] of lists) this.lists.set(signer, list)
  }

  /** Peers that were verified under a root that is no longer among these lapse. */
  replaceRoots(roots: readonly Certificate[]): void {
    this.rootCertificates = roots
    this.roots = certificatesPem(roots)
    this.verified.clear()
    this.parsedOwn = null
    callGuarded(() => this.onChange?.())
  }

  /**
   * Applies a list in place of its issuer's earlier one. It stays in force after its next update was due.
   * @param authorities - certificates of the list's issuer and above, unless they are roots or in the own chain
   * @returns false if a newer list is in force already. Further revocations of a Putnext CA apply even then.
   * @throws StackError `ERR_ACCESS` if no trusted authority signed it, or it has another scope
   * @internal
   */
  replaceRevocations(list: RevocationList, authorities: readonly Certificate[] = []): boolean {
    const known = [...authorities, ...(this.own === null ? [] : parseCertificates(this.own.chain).slice(1))]
    const signer = [...this.rootCertificates, ...known].find(one => isListOf(list, one))
    if (signer === undefined)
      throw new StackError(
        'ERR_ACCESS',
        `the revocation list of "${list.issuer.text}" is not signed by a known CA`,
        {
          hint: "get the list again, or put its CA's certificate into the same file",
        },
      )
    const path = trustedPath([signer, ...known.slice(0, CHAIN_LENGTH_MAX - 1)], this.rootCertificates)
    const last = this.lists.get(signer.keyHash)
    // RFC 5280 §5.2.5: a list for another part would cancel the revocations in force.
    if (last !== undefined && list.scope !== '' && list.scope !== last.scope)
      throw new StackError(
        'ERR_ACCESS',
        'this revocation list covers other certificates than the one in force',
        {
          hint: "give the CA's complete list; or restart, if its distribution point has changed",
        },
      )
    const isOlder = last !== undefined && isOlderList(list, last)
    if (isOlder && !(list.namesNodes && [...list.revoked.keys()].some(one => !last.revoked.has(one))))
      return false
    // Credentials that follow others have only the list in force.
    const held = this.issuerLists.get(signer.keyHash) ?? (last && withList(undefined, last, []))
    const next = withList(held, list, path.slice(0, -1))
    this.issuerLists.set(signer.keyHash, next)
    this.lists.set(signer.keyHash, listInForce(next))
    callGuarded(() => this.onRevocations?.())
    callGuarded(() => this.onChange?.())
    return !isOlder
  }

  /**
   * True if a verified peer is the holder of the own certificate. Only a node's name is unique across certificates.
   * @internal
   */
  isSelf({ kind, name, serial }: PeerIdentity): boolean {
    const own = this.ownChain()?.identity
    return own?.kind === kind && own.name === name && (kind === 'node' || own.serial === serial)
  }

  /** The reason why peers with the same roots and lists refuse the own certificate now. @internal */
  ownLapse(): StackError | null {
    const path = this.ownChain()?.path
    return path === undefined ? null : (this.revocationOf(path) ?? validityError(path, this.wallMs()))
  }

  /** The first end of a certificate in the own chain, in ms since 1970. */
  get ownUntilMs(): number | null {
    const path = this.ownChain()?.path
    return path === undefined ? null : Math.min(...path.map(({ untilMs }) => untilMs))
  }

  private ownChain(): VerifiedChain | null {
    const { own } = this
    if (own === null) return null
    if (this.parsedOwn?.own !== own || !this.isCurrent(this.parsedOwn)) {
      const path = trustedPath(parseCertificates(own.chain), this.rootCertificates, this.wallMs())
      this.parsedOwn = { own, path, identity: identityOf(path[0]!) }
    }
    return this.parsedOwn
  }

  /** Verifies a peer's chain, whose first certificate is the peer's own, and returns the peer's identity. */
  verify(chain: readonly Uint8Array[], role: 'client' | 'server', name?: string): PeerIdentity {
    const { path, identity } = this.verifiedChain(chain)
    const error = this.revocationOf(path) ?? validityError(path, this.wallMs())
    if (error !== null) throw error
    checkUse(path, role, name)
    return identity
  }

  /**
   * As {@link verify}, but accepts a node's chain that is not valid yet, or whose first certificate has expired. Other
   * holders are not exempt, since a list drops their revocations when they expire.
   * @internal
   */
  verifyUndated(chain: readonly Uint8Array[], role: 'client' | 'server', name?: string): PeerIdentity {
    const { path, identity } = this.verifiedChain(chain)
    if (identity.kind !== 'node') return this.verify(chain, role, name)
    const authorities = path.slice(1)
    const nowMs = Math.max(this.wallMs(), ...authorities.map(({ fromMs }) => fromMs))
    const error = this.revocationOf(path) ?? validityError(authorities, nowMs)
    if (error !== null) throw error
    checkUse(path, role, name)
    return identity
  }

  /**
   * Returns an error if a verified identity has expired or was revoked since. A copy of an identity may have a later
   * `untilMs`, to exempt an open connection from expiry.
   */
  lapseOf(peer: PeerIdentity): StackError | null {
    const path = this.paths.get((peer.node ?? peer).groups)
    const withdrawal = path === undefined ? this.revocationBySerial(peer) : this.revocationOf(path)
    if (withdrawal !== null) return withdrawal
    const untilMs =
      path !== undefined && this.mayMissSuccessor(path)
        ? Math.min(path[0]!.untilMs, peer.untilMs)
        : peer.untilMs
    if (this.wallMs() <= untilMs) return null
    return certificateError('expired', `"${peer.name}"`, untilMs, peer.kind === 'person')
  }

  /**
   * True if a list that has only serial numbers revoked a certificate after this one's end. That may be the holder's
   * next certificate, so an exemption from expiry ends.
   */
  private mayMissSuccessor(path: CertificatePath): boolean {
    for (const { namesNodes, latestMs } of this.lists.values())
      if (!namesNodes && latestMs > path[0]!.untilMs) return true
    return false
  }

  /** An identity that was not verified here has no path, so any authority's list counts. */
  private revocationBySerial({ kind, name, serial }: PeerIdentity): StackError | null {
    for (const { revoked } of this.lists.values())
      if (revoked.has(serial))
        return certificateError('revoked', `"${name}"`, revoked.get(serial)!, kind === 'person')
    return null
  }

  private revocationOf(path: CertificatePath): StackError | null {
    for (let at = 1; at < path.length; at++) {
      const revocation = this.lists.get(path[at]!.keyHash)?.revoked.get(path[at - 1]!.serial)
      if (revocation !== undefined)
        return certificateError(
          'revoked',
          quoteHolder(path[at - 1]!),
          revocation,
          at === 1 && identityOf(path[0]!).kind === 'person',
        )
    }
    const leaf = path[0]!
    for (const list of this.lists.values()) {
      const revocation = revocationOfHolder(list, leaf)
      if (revocation === undefined) continue
      const isPerson = identityOf(leaf).kind === 'person'
      return certificateError('revoked', quoteHolder(leaf), { ...revocation, serial: leaf.serial }, isPerson)
    }
    const root = path[path.length - 1]!
    for (const { keyHash } of this.rootCertificates) if (keyHash === root.keyHash) return null
    return certificateError('unknown-root', root)
  }

  private verifiedChain(chain: readonly Uint8Array[]): VerifiedChain {
    if (chain.length > CHAIN_LENGTH_MAX) throw certificateError('too-long', CHAIN_LENGTH_MAX)
    const hash = createHash('sha256')
    for (const der of chain) hash.update(`${der.length}:`).update(der)
    const key = hash.digest('base64')
    const known = this.verified.get(key)
    const found = known !== undefined && this.isCurrent(known) ? known : this.reverify(chain)
    this.verified.setNewest(key, found)
    return found
  }

  /** False if an authority of the path is not valid now: another path, as to a renewed root, may be. */
  private isCurrent({ path }: VerifiedChain): boolean {
    return validityError(path.slice(1), this.wallMs()) === null
  }

  private reverify(chain: readonly Uint8Array[]): VerifiedChain {
    const path = this.offered.buildPath(chain, this.rootCertificates, this.wallMs())
    const identity = { ...identityOf(path[0]!), untilMs: Math.min(...path.map(({ untilMs }) => untilMs)) }
    this.paths.set(identity.groups, path)
    return { path, identity }
  }
}

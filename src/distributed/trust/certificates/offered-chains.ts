/**
 * Verifies the chains that peers send, at a bounded cost. Decoding takes milliseconds, and an attacker chooses the
 * bytes. So after many failures, only certificates whose signatures OpenSSL has traced to a root are decoded.
 */
import { X509Certificate } from 'node:crypto'
import { type Certificate, parseCertificate } from './certificate.ts'
import { type CertificatePath, trustedPath } from './chain.ts'
import { certificateError } from './faults.ts'

/** Largest size of all certificates of a peer together. */
export const CHAIN_BYTES_MAX = 16 * 1024
/** Bytes of refused or needless certificates in one second, after which refusals are no longer explained. */
export const EXPLAINED_BYTES_MAX = 16 * 1024

export class OfferedChains {
  private second = 0
  private refusedBytes = 0

  /** @throws CertificateError */
  buildPath(offered: readonly Uint8Array[], roots: readonly Certificate[], nowMs: number): CertificatePath {
    const bytes = chainBytes(offered)
    if (bytes > CHAIN_BYTES_MAX) throw certificateError('too-large', CHAIN_BYTES_MAX)
    const second = Math.floor(nowMs / 1_000)
    if (second !== this.second) [this.second, this.refusedBytes] = [second, 0]
    const chain = this.refusedBytes > EXPLAINED_BYTES_MAX ? tracedToRoot(offered, roots) : offered
    if (chain === null) throw certificateError('unexplained')
    try {
      const path = trustedPath(chain.map(parseOffered), roots, nowMs)
      // An attacker can copy a trusted chain, such as this node's own, and append anything to it.
      this.refusedBytes += chainBytes(
        chain.filter(der => path.every(one => Buffer.compare(one.der, der) !== 0)),
      )
      return path
    } catch (error) {
      this.refusedBytes += bytes
      throw error
    }
  }
}

function parseOffered(der: Uint8Array, at: number): Certificate {
  try {
    return parseCertificate(der, `part ${at + 1} of the peer's chain`)
  } catch (error) {
    throw certificateError('malformed', (error as Error).message)
  }
}

const chainBytes = (chain: readonly Uint8Array[]): number => chain.reduce((sum, der) => sum + der.length, 0)

/**
 * Works down from the roots, so that no untrusted key is ever used.
 * @returns the holder's certificate and those of trusted authorities; null if the holder's leads to no root
 */
function tracedToRoot(chain: readonly Uint8Array[], roots: readonly Certificate[]): Uint8Array[] | null {
  try {
    const all = chain.map(der => new X509Certificate(der))
    const reached = new Set<X509Certificate>()
    const keys = roots.map(({ publicKey }) => publicKey)
    for (const key of keys)
      for (const one of all) {
        if (reached.has(one) || !one.verify(key)) continue
        reached.add(one)
        if (one.ca) keys.push(one.publicKey)
      }
    if (!reached.has(all[0]!)) return null
    return chain.filter((_, at) => at === 0 || (reached.has(all[at]!) && all[at]!.ca))
  } catch {
    return null
  }
}

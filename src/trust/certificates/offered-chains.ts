/**
 * Verifies the chains that peers send, at a bounded cost. Decoding takes milliseconds, and a stranger chooses the
 * bytes. So after many failures, only chains whose signatures OpenSSL has traced to a root are decoded.
 */
import { X509Certificate } from 'node:crypto'
import { type Certificate, parseCertificate } from './certificate.ts'
import { type CertificatePath, trustedPath } from './chain.ts'
import { certificateError } from './faults.ts'

/** Largest size of all certificates of a peer together. */
export const CHAIN_BYTES_MAX = 16 * 1024
/** Bytes of refused chains in one second, after which refusals are no longer explained. */
export const EXPLAINED_BYTES_MAX = 16 * 1024
/** Number of authorities whose decoded certificates are kept. */
const AUTHORITIES_MAX = 16

export class OfferedChains {
  private authorities: readonly Certificate[] = []
  private second = 0
  private refusedBytes = 0

  /** @throws CertificateError */
  pathOf(chain: readonly Uint8Array[], roots: readonly Certificate[], nowMs: number): CertificatePath {
    const bytes = chain.reduce((sum, der) => sum + der.length, 0)
    if (bytes > CHAIN_BYTES_MAX) throw certificateError('too-large', CHAIN_BYTES_MAX)
    const second = Math.floor(nowMs / 1_000)
    if (second !== this.second) [this.second, this.refusedBytes] = [second, 0]
    if (this.refusedBytes > EXPLAINED_BYTES_MAX && !leadsToRoot(chain, roots))
      throw certificateError('unexplained')
    try {
      const path = trustedPath(
        chain.map((der, at) => this.parsed(der, at)),
        roots,
      )
      this.authorities = [...new Set([...path.slice(1), ...this.authorities])].slice(0, AUTHORITIES_MAX)
      return path
    } catch (error) {
      this.refusedBytes += bytes
      throw error
    }
  }

  private parsed(der: Uint8Array, at: number): Certificate {
    try {
      const known = this.authorities.find(one => Buffer.compare(one.der, der) === 0)
      return known ?? parseCertificate(der, `part ${at + 1} of the peer's chain`)
    } catch (error) {
      throw certificateError('malformed', (error as Error).message)
    }
  }
}

/** Works down from the roots, so that no stranger's key is ever used. */
function leadsToRoot(chain: readonly Uint8Array[], roots: readonly Certificate[]): boolean {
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
    return reached.has(all[0]!)
  } catch {
    return false
  }
}

/** Nonces against replayed requests (RFC 8555 §6.5). They are kept in memory, so a restart invalidates them. */
import { randomBytes } from 'node:crypto'

/** Most unused nonces. The oldest is dropped first; its client gets `badNonce` and retries. */
export const NONCES_MAX = 16_384

/** 128 random bits in base64url, for nonces, tokens and the IDs in URLs. */
export const randomToken = (): string => randomBytes(16).toString('base64url')

export class Nonces {
  private readonly unused = new Set<string>()

  make(): string {
    const nonce = randomToken()
    if (this.unused.size >= NONCES_MAX) this.unused.delete(this.unused.values().next().value!)
    this.unused.add(nonce)
    return nonce
  }

  /** @returns false if the nonce is unknown or was used before */
  use(nonce: string): boolean {
    return this.unused.delete(nonce)
  }
}

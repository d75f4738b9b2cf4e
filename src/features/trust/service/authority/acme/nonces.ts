/** Nonces against replayed requests (RFC 8555 §6.5). They are kept in memory, so a restart invalidates them. */
import { randomBytes } from 'node:crypto'
import { BoundedMap } from '../../../../../stack/base/bounded-map.ts'

/** Most unused nonces. The oldest is dropped first; its client gets `badNonce` and retries. */
export const NONCES_MAX = 16_384

/** 128 random bits in base64url, for nonces, tokens and the IDs in URLs. */
export const randomToken = (): string => randomBytes(16).toString('base64url')

export class Nonces {
  private readonly unused = new BoundedMap<string, true>(NONCES_MAX)

  make(): string {
    const nonce = randomToken()
    this.unused.set(nonce, true)
    return nonce
  }

  /** @returns false if the nonce is unknown or was used before */
  use(nonce: string): boolean {
    return this.unused.delete(nonce)
  }
}

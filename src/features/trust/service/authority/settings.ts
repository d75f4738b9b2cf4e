/** The options of an authority, and the constants that its clients share. */
import type { KernelBinding } from '../../../../node/services/options.ts'

export const AUTHORITY_PORT = 7443
/** The reason codes of RFC 5280 §5.3.1 that concern a holder. */
export const REVOCATION_REASONS = {
  unspecified: 0,
  'key-compromise': 1,
  'affiliation-changed': 3,
  superseded: 4,
  retired: 5,
}

/** Times are in ms. */
export interface AuthorityConfig extends KernelBinding {
  readonly directory: string
  readonly certificate?: string | undefined
  readonly key?: string | undefined
  readonly port: number
  readonly lifetime: number
  readonly refresh: number
  readonly names: readonly string[]
  readonly httpPort: number
  readonly nameServers: readonly string[]
}

/** TLS for calls that bring no certificate of their own: a node's may have expired, or not exist yet. */

import type { HeldCredentials } from '../../../../../distributed/trust/certificates/held-credentials.ts'
import type { Credentials } from '../../../../../distributed/trust/credentials.ts'
import { TlsTrust } from '../../../../../distributed/trust/tls/enable.ts'
import type { SocketHost } from '../../../../../stack/socket/host.ts'
import type { Trust } from '../../../../../stack/transport/trust.ts'

/** Verifies servers as `credentials` do. */
export function anonymousTrust({ runtime }: SocketHost, credentials: Omit<Credentials, 'own'>): Trust {
  const { roots } = credentials
  const [verify, lapseOf] = [credentials.verify.bind(credentials), credentials.lapseOf.bind(credentials)]
  return new TlsTrust(runtime, { own: null, roots, verify, lapseOf }, {})
}

/**
 * Verifies a server in all but the dates of its own certificate, so that a wrong clock on either side keeps neither a
 * revocation nor a renewal from a node. Only for calls that send no secret, and whose results are signed.
 * @param onOutOfDate - called for a server that is accepted only for that reason
 */
export const undatedTrust = (
  host: SocketHost,
  credentials: HeldCredentials,
  onOutOfDate: () => void,
): Trust =>
  anonymousTrust(host, {
    roots: credentials.roots,
    verify(...asked) {
      try {
        return credentials.verify(...asked)
      } catch {
        const peer = credentials.verifyUndated(...asked)
        onOutOfDate()
        return peer
      }
    },
    lapseOf: () => null,
  })

/** Accepts every server. Only for public content that is checked in another way. */
export const credulousTrust = (host: SocketHost): Trust =>
  anonymousTrust(host, {
    roots: '',
    verify: () => ({ kind: 'host', name: '', groups: [], serial: '', untilMs: Number.POSITIVE_INFINITY }),
    lapseOf: () => null,
  })

/** A user's calls of the authority. */

import {
  type Certificate,
  parseCertificates,
} from '../../../../../distributed/trust/certificates/certificate.ts'
import { trustedPath } from '../../../../../distributed/trust/certificates/chain.ts'
import type { HeldCredentials } from '../../../../../distributed/trust/certificates/held-credentials.ts'
import type { KeyHolder } from '../../../../../distributed/trust/certificates/issue.ts'
import { newKey } from '../../../../../distributed/trust/certificates/keys.ts'
import { makeRequest } from '../../../../../distributed/trust/certificates/request.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { toPem } from '../../../../../stack/base/text/pem.ts'
import type { SocketHost } from '../../../../../stack/socket/host.ts'
import type { LoginRequest } from '../logins.ts'
import { anonymousTrust } from './client-trust.ts'
import { RemoteAuthority } from './remote-authority.ts'

/** Returns a client that accepts only a node as the server: a mere host under the same root must get no password. */
export function loginServer(
  host: SocketHost,
  url: URL,
  credentials: HeldCredentials,
  signal?: AbortSignal,
): RemoteAuthority {
  const trust = anonymousTrust(host, {
    roots: credentials.roots,
    lapseOf: peer => credentials.lapseOf(peer),
    verify: (...args) => {
      const peer = credentials.verify(...args)
      if (peer.kind === 'node') return peer
      throw new StackError('ERR_ACCESS', `the server is the ${peer.kind} ${peer.name}, not a node`, {
        hint: 'give the address of the node with services.authority',
      })
    },
  })
  return new RemoteAuthority(host, url, trust, signal)
}

/** Makes a key, and gets a ticket for it. The key never leaves this program. @throws StackError */
export async function logIn(
  server: RemoteAuthority,
  roots: readonly Certificate[],
  login: Omit<LoginRequest, 'request'>,
): Promise<KeyHolder> {
  const key = newKey()
  const request = toPem('CERTIFICATE REQUEST', makeRequest(key, 'ticket'))
  const { body } = await server.postJson('/login', { ...login, request })
  const chain = parseCertificates(body.toString(), "the CA's answer")
  trustedPath(chain, roots)
  return { key, chain }
}

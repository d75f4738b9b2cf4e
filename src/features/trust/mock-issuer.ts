/** Certificates for the mocks of a gateway. */

import { randomUUID } from 'node:crypto'
import { certificatesPem } from '../../distributed/trust/certificates/certificate.ts'
import { certifiedKeyOf, DAY_MS, issueKey, makeRoot } from '../../distributed/trust/certificates/issue.ts'
import type { CertifiedKey } from '../../distributed/trust/credentials.ts'
import { HostRandom } from '../../stack/base/host-random.ts'

const REMEMBERED_MAX = 1_024

export function makeMockIssuer(): { certificate: string; issue(name: string): CertifiedKey } {
  const options = { nowMs: Date.now(), random: new HostRandom(), lifetimeMs: 365 * DAY_MS }
  // OpenSSL finds roots by their names, so that of an inner run would hide that of the outer one.
  const root = makeRoot(`Putnext mocks of run ${randomUUID()}`, options)
  const issued = new Map<string, CertifiedKey>()
  return {
    certificate: certificatesPem(root.chain),
    issue(name) {
      if (issued.size >= REMEMBERED_MAX) issued.clear()
      if (!issued.has(name)) issued.set(name, certifiedKeyOf(issueKey(root, { kind: 'host', name }, options)))
      return issued.get(name)!
    },
  }
}

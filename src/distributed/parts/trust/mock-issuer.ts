/** Certificates for the mocks of a gateway. */

import { HostRandom } from '../../../stack/base/host-random.ts'
import {
  type CertifiedKey,
  certificatesPem,
  certifiedKeyOf,
  DAY_MS,
  issueKey,
  makeRoot,
} from '../../trust/certificates.ts'

const REMEMBERED_MAX = 1_024

export function makeMockIssuer(): { certificate: string; issue(name: string): CertifiedKey } {
  const options = { nowMs: Date.now(), random: new HostRandom(), lifetimeMs: 365 * DAY_MS }
  const root = makeRoot('Putnext mocks of one run', options)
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

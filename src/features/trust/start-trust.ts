/**
 * Starts a node's `trust`, before its services. Only a node that has the key loads this file. Services with
 * `kernel: true` run in the same runtime, so it covers them too.
 */

import { resolve } from 'node:path'
import { signCalls } from '../../distributed/trust/audit/call-signer.ts'
import type { CredentialFiles } from '../../distributed/trust/certificates/files.ts'
import {
  type CredentialState,
  HeldCredentials,
} from '../../distributed/trust/certificates/held-credentials.ts'
import { readOwnCredentials, watchCredentials } from '../../distributed/trust/certificates/watched-files.ts'
import { enableTrust, type TlsTrust } from '../../distributed/trust/tls/enable.ts'
import type { Features } from '../../node/features.ts'
import type { SecuredNode } from '../../node/security.ts'
import { StackError } from '../../stack/base/errors.ts'
import { isPem } from '../../stack/base/text/pem.ts'
import { HostMachine } from '../../stack/machine/host.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import { findAuditedCall } from '../audit/calls.ts'
import type { ProductConfig, ProductServices } from '../shared/product-types.ts'
import type { TrustConfig } from './options.ts'
import { logCertificateProblems } from './own-certificate.ts'
import { withDefaultRules } from './trust-rules.ts'

export { certificateProblemOf } from './own-certificate.ts'

/**
 * @param directory - base directory for relative paths
 * @throws StackError if a file is missing or unusable
 */
export function startTrust(
  features: Features,
  {
    runtime,
    config: { services },
  }: { readonly runtime: Runtime; readonly config: { readonly services: ProductServices } },
  config: TrustConfig,
  machine: Machine,
  directory = '.',
): HeldCredentials {
  const label = (source: string) => (isPem(source) ? source : resolve(directory, source))
  const files = {
    root: label(config.root),
    certificate: label(config.certificate),
    key: label(config.key),
    revoked: config.revoked === undefined ? undefined : label(config.revoked),
  } satisfies CredentialFiles
  let credentials: HeldCredentials
  try {
    credentials = readOwnCredentials(files, runtime)
  } catch (cause) {
    if (!(cause instanceof StackError)) throw cause
    const hint = cause.hint ?? '"putnext ca issue" and "putnext node join" make these files'
    throw new StackError('ERR_BAD_CONFIG', `trust: ${cause.message}`, { cause, hint })
  }
  // Files change in real time, which a simulation must not depend on.
  if (machine instanceof HostMachine) watchCredentials(credentials, files, runtime)
  logCertificateProblems(runtime, credentials, machine instanceof HostMachine)
  useCredentials(runtime, credentials, withDefaultRules(features, services, config.allow))
  return credentials
}

/** Starts `trust` on a further processor, with the credentials of the first, or changes its rules. */
export function followTrust(
  { features, runtime, config }: SecuredNode & { config: ProductConfig },
  state: CredentialState,
): void {
  const allow = withDefaultRules(features, config.services, config.trust?.allow)
  const trust = trustOf(runtime) as TlsTrust | null
  if (trust !== null) return trust.setRules(allow)
  const credentials = new HeldCredentials({ roots: state.roots, wallMs: runtime.wallMs })
  credentials.follow(state)
  useCredentials(runtime, credentials, allow)
}

function useCredentials(runtime: Runtime, credentials: HeldCredentials, allow: TrustConfig['allow']): void {
  enableTrust(runtime, credentials, {
    allow,
    isSelf: peer => credentials.isSelf(peer),
  })
  signCalls(runtime, credentials, findAuditedCall)
}

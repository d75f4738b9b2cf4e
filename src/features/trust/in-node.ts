/** Trust in a node. Every node loads this file, so the steps import their work. */

import type {
  CredentialState,
  HeldCredentials,
} from '../../distributed/trust/certificates/held-credentials.ts'
import { integrityModule } from '../../distributed/trust/integrity/integrity.ts'
import { readKeyWord } from '../../distributed/trust/signatures/encoded-key.ts'
import type { TlsTrust } from '../../distributed/trust/tls/enable.ts'
import type { NodeFeature } from '../../node/node-feature.ts'
import type { NodeSecurity, SecuredNode } from '../../node/security.ts'
import { gauge, type MetricFamily } from '../../node/status/metrics.ts'
import type { StartContext } from '../../node/steps.ts'
import { processorTask } from '../../node/tasks/tasks.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import type { ProductConfig, ProductNode } from '../shared/product-types.ts'
import type { CertificateProblem } from './own-certificate.ts'
import { authority } from './service/authority/declaration.ts'
import type { AuthorityService } from './service/authority/service.ts'

export const credentialsOf = (runtime: Runtime): HeldCredentials | null =>
  ((trustOf(runtime) as TlsTrust | null)?.credentials as HeldCredentials | undefined) ?? null

/** Returns null if the node is not a CA. */
export const authorityOf = ({ services }: ProductNode): AuthorityService | null =>
  services.find(authority)?.running.service ?? null

/** The check of each node that has started with `trust`. Its code is loaded only then. */
const certificateChecks = new WeakMap<Runtime, () => CertificateProblem | null>()

/** Returns the reason why peers refuse a node's certificate, or null. */
export const ownCertificateProblem = (runtime: Runtime): CertificateProblem | null =>
  certificateChecks.get(runtime)?.() ?? null

async function trust(node: ProductNode, { machine, directory }: StartContext): Promise<void> {
  await machine.atRest?.()
  const { certificateProblemOf, startTrust } = await import('./start-trust.ts')
  const credentials = startTrust(node.features, node, node.config.trust!, machine, directory)
  certificateChecks.set(node.runtime, () => certificateProblemOf(credentials))
}

async function renewal(node: ProductNode, { machine, directory }: StartContext): Promise<void> {
  await machine.atRest?.()
  await (await import('./start-renewal.ts')).startRenewal(node, authorityOf(node), machine, directory)
}

const FOLLOW_CREDENTIALS = processorTask<CredentialState>('trust.credentials')
/** On a further processor: the last credentials that the first has sent. */
let lastCredentials: CredentialState | null = null

function gauges(node: ProductNode): MetricFamily[] {
  const untilMs = (node.config.trust && credentialsOf(node.runtime)?.ownUntilMs) ?? null
  if (untilMs === null) return []
  return [
    gauge(
      'putnext_certificate_expiry_timestamp_seconds',
      "First end of a certificate in the node's chain.",
      untilMs / 1_000,
    ),
    gauge(
      'putnext_certificate_valid',
      'Whether it is neither expired nor revoked.',
      ownCertificateProblem(node.runtime) === null,
    ),
  ]
}

const security: NodeSecurity = {
  protects: config => config.trust !== undefined,
  warnings: ({ trust }: ProductConfig) =>
    trust?.authority !== undefined && trust.certificate.includes('-----BEGIN ')
      ? ['trust.certificate is PEM text, so a restart forgets renewals and revocations: use a file']
      : [],
  verifier: {
    readKeyWord,
    openGate: async (...given) => (await import('./code-gate.ts')).openGate(...given),
  },
  // Only the first processor renews the certificate and fetches revocations.
  shareCredentials({ runtime, processors }) {
    const credentials = credentialsOf(runtime)
    if (credentials === null || credentials.onChange !== null) return
    credentials.onChange = () =>
      void processors!.callOthers(FOLLOW_CREDENTIALS, credentials.state).catch(() => {})
    credentials.onChange()
  },
  async followCredentials(node: SecuredNode & { config: ProductConfig }) {
    if (node.config.trust !== undefined)
      (await import('./start-trust.ts')).followTrust(node, lastCredentials!)
  },
  programFields: ({ trust }: ProductConfig) => trust && { trust: { plain: trust.plain ?? [] } },
  makeMockIssuer: async () => (await import('./mock-issuer.ts')).makeMockIssuer(),
}

export const trustInNode: Partial<NodeFeature> = {
  builtinModules: [integrityModule],
  joinProcessor({ runtime, processors }) {
    processors!.handle(FOLLOW_CREDENTIALS, state => {
      lastCredentials = state
      credentialsOf(runtime)?.follow(state)
    })
  },
  beforeServices: (node: ProductNode, start) => node.config.trust && trust(node, start),
  status(node) {
    const certificateProblem = ownCertificateProblem(node.runtime)
    const overdueRevocation = authorityOf(node)?.overdueRevocation()
    return {
      ...(certificateProblem && { certificateProblem }),
      ...(overdueRevocation && { overdueRevocation }),
    }
  },
  gauges,
  afterServices: (node: ProductNode, start) =>
    node.config.trust?.authority !== undefined || authorityOf(node) !== null
      ? renewal(node, start)
      : undefined,
  security,
}

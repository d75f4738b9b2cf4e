/** Connects a node's certificate to its authority. Only a node that has one loads this file. */

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { applyRevocationFile, readPemOrDer } from '../../distributed/trust/certificates/files.ts'
import type { HeldCredentials } from '../../distributed/trust/certificates/held-credentials.ts'
import type { TlsTrust } from '../../distributed/trust/tls/enable.ts'
import { hostOfUrl } from '../../node/services/http1/client.ts'
import { isLoopback, parseAddress } from '../../stack/base/address/address.ts'
import { isLocalhost } from '../../stack/base/address/hosts.ts'
import { StackError } from '../../stack/base/errors.ts'
import { isPem, type PemBlock, pemBlocks, toPem } from '../../stack/base/text/pem.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import { HostMachine } from '../../stack/machine/host.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import type { ProductConfig } from '../shared/product-types.ts'
import { undatedTrust } from './service/authority/client/client-trust.ts'
import { authorityUrl, RemoteAuthority } from './service/authority/client/remote-authority.ts'
import {
  type CertificateSource,
  type RegisteredChain,
  Renewal,
  type RenewalFiles,
} from './service/authority/client/renewal.ts'
import type { AuthorityService } from './service/authority/service.ts'

interface RenewingNode extends SocketHost {
  readonly config: ProductConfig
}

/** Kept across a supervisor's incarnations in one process: registering costs two TLS connections and a new key. */
const registrations = new WeakMap<Machine, RegisteredChain & { readonly authority: string }>()

function registrationOf(machine: Machine, authority: string): RegisteredChain {
  if (registrations.get(machine)?.authority !== authority)
    registrations.set(machine, { authority, chain: null })
  return registrations.get(machine)!
}

/**
 * Starts to renew the certificate and to fetch revocations, from the node's own authority or from `trust.authority`.
 * @param authority - the node's own; null if it is not a CA
 * @param directory - base directory for relative paths
 * @throws StackError `ERR_BAD_CONFIG`
 */
export async function startRenewal(
  node: RenewingNode,
  authority: AuthorityService | null,
  machine: Machine,
  directory = '.',
): Promise<void> {
  const { runtime } = node
  const credentials = (trustOf(runtime) as TlsTrust).credentials as HeldCredentials
  const isOnHost = machine instanceof HostMachine
  const source = authority ?? (await remoteSource(node, credentials, isOnHost))
  const renewal = new Renewal(
    runtime,
    credentials,
    source,
    isOnHost ? filesOf(node, credentials, directory) : null,
    isOnHost && authority === null ? registrationOf(machine, node.config.trust!.authority!) : undefined,
  )
  runtime.ends.add(() => renewal.stop())
  const started = renewal.start()
  // Another node's authority may be down, and this node must start anyway.
  if (authority === null) return
  authority.onRevoked = () => renewal.refresh()
  await started
}

async function remoteSource(
  node: RenewingNode,
  credentials: HeldCredentials,
  isOnHost: boolean,
): Promise<CertificateSource> {
  const { runtime, config } = node
  let url: URL
  try {
    url = authorityUrl(config.trust!.authority!)
  } catch (cause) {
    const { message, hint = '' } = cause as StackError
    throw new StackError('ERR_BAD_CONFIG', `trust.authority: ${message}`, { cause, hint })
  }
  const address = parseAddress(hostOfUrl(url))
  const isOutside =
    config.links.length === 0 || (address === null ? isLocalhost(url.hostname) : isLoopback(address))
  const host =
    isOnHost && isOutside
      ? (await import('../../node/network/machine-sockets.ts')).machineSockets(runtime)
      : node
  const controller = new AbortController()
  runtime.ends.add(() => controller.abort())
  const trust = undatedTrust(host, credentials, () => remote.markStale())
  const remote: RemoteAuthority = new RemoteAuthority(host, url, trust, controller.signal)
  return remote
}

/** Also applies the revocation list of the last run. @returns null if the certificate is PEM text */
function filesOf(
  { config, runtime }: RenewingNode,
  credentials: HeldCredentials,
  directory: string,
): RenewalFiles | null {
  const { certificate, key } = config.trust!
  if (isPem(certificate)) return null
  const path = resolve(directory, certificate)
  const list = `${path}.revoked`
  try {
    if (existsSync(list)) applyRevocationFile(credentials, list)
  } catch (error) {
    runtime.event('warn', 'trust.no-revocations', `${list} is ignored: ${(error as Error).message}`)
  }
  return {
    saveCertificate: () => saveOwn(path, path === resolve(directory, key), credentials),
    saveRevocations: pem => replaceFile(list, pem, 0o644),
  }
}

/** The file keeps what else it holds, such as a root, a revocation list or parameters for another program. */
function saveOwn(path: string, isKeyFile: boolean, { own, rootCertificates }: HeldCredentials): void {
  const old = existsSync(path) ? readPemOrDer(path) : ''
  const blocks = typeof old === 'string' ? pemBlocks(old, path) : []
  const isKey = ({ label }: PemBlock): boolean => label.endsWith('PRIVATE KEY')
  const isRoot = ({ der }: PemBlock): boolean => rootCertificates.some(root => der.equals(root.der))
  const others = blocks
    .filter(block => (block.label === 'CERTIFICATE' ? isRoot(block) : !isKey(block)))
    .map(({ label, der }) => toPem(label, der))
  const text = own!.chain + others.filter(pem => !own!.chain.includes(pem)).join('')
  if (isKeyFile || blocks.some(isKey)) replaceFile(path, own!.key + text, 0o600)
  else replaceFile(path, text, 0o644)
}

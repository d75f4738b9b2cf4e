/**
 * The hooks of the one feature that secures a node, `trust`. Without it, a node speaks no TLS, and refuses to run code
 * that must be signed.
 */

import { StackError } from '../stack/base/errors.ts'
import type { Runtime } from '../stack/streams/runtime.ts'
import type { CodeVerifier } from './base/code-source.ts'
import { type Features, hooksOf } from './features.ts'
import type { NodeOutline } from './services/declaration.ts'
import type { Processors } from './tasks/tasks.ts'

export interface NodeSecurity {
  /** Returns true if the node's services speak TLS, so that their `underTrust` applies. */
  protects(config: NodeOutline): boolean
  /** Returns the warnings of a dry run about a file that has no mistakes. */
  warnings(config: NodeOutline): readonly string[]
  readonly verifier: CodeVerifier
  /** Runs on the first processor, each time before it gives the others their services. */
  shareCredentials(node: SecuredNode): void
  /** Runs on each other processor, when it has the first one's configuration and before its services change. */
  followCredentials(node: SecuredNode): Promise<void>
  /** Returns further fields for the answer to `POST /programs`. */
  programFields(config: NodeOutline): object | undefined
  /** Makes the certificate authority for the mocks of `putnext exec`. */
  makeMockIssuer(): Promise<MockIssuer>
}

export interface SecuredNode {
  readonly features: Features
  readonly config: NodeOutline
  readonly runtime: Runtime
  readonly processors: Processors | null
}

/** All texts are PEM. The root's key exists only in memory. */
export interface MockIssuer {
  readonly certificate: string
  issue(nameOrAddress: string): { readonly key: string; readonly chain: string }
}

export const securityOf = (features: Features): NodeSecurity | undefined =>
  hooksOf<{ readonly security?: NodeSecurity }>(features).find(({ security }) => security)?.security

export const isProtected = (features: Features, config: NodeOutline): boolean =>
  securityOf(features)?.protects(config) ?? false

export const CANNOT_VERIFY =
  'this build of Putnext cannot verify signatures, so it runs no node with modules.trusted'

/** @throws StackError `ERR_NOT_SUPPORTED` if no feature verifies signatures: code must then not run unsigned */
export function signatures(features: Features): CodeVerifier {
  const security = securityOf(features)
  if (security === undefined) throw new StackError('ERR_NOT_SUPPORTED', CANNOT_VERIFY)
  return security.verifier
}

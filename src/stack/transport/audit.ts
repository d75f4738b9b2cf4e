/** The interface to a node's audit log. `src/distributed/trust/audit` implements it. */
import type { Runtime } from '../streams/runtime.ts'
import type { PeerIdentity } from './trust.ts'

/** Facts about an action, as JSON. Never a password, a key, a stored value or anything else that may be secret. */
export type AuditDetail = Readonly<Record<string, unknown>>

export interface AuditAction {
  /** The part of the node, and the verb: `store.put`, `jobs.submit`. */
  readonly action: string
  readonly detail?: AuditDetail | undefined
}

/**
 * The evidence for the name of an entry's asker. Only `signed` convinces a third party. For the others the node vouches:
 * it saw a TLS certificate, a password, a user of its control socket, or only an address; or it acted by itself.
 */
export type AuditProof = 'signed' | 'tls' | 'password' | 'local' | 'address' | 'node'

/** The signature of an asker over an {@link AuditAction}. */
export interface RequestSignature {
  /** Random name of the node's current run, so that no other node and no later run accepts the request. */
  readonly run: string
  /** Time of signing, in ms since 1970. */
  readonly atMs: number
  readonly nonce: string
  /** Keyed hash of the whole request. The key is not logged, so a secret in the request cannot be guessed from it. */
  readonly digest: string
  readonly signature: string
  /** The asker's certificate, then its authorities: DER in Base64. */
  readonly chain: readonly string[]
}

export interface AuditAsker {
  /** As `person:alice`, `node:n1` or an address. */
  readonly by: string
  readonly proof: AuditProof
  readonly request?: RequestSignature
}

export interface Audit {
  /** Whether the last write failed because the disk is full. */
  readonly isDiskFull?: boolean
  /**
   * Writes an entry durably. Call it before the action, and refuse the action if it throws.
   * @param asker - the node itself by default
   * @returns the entry's number; 0 if it was lost, and the node file allows that
   * @throws StackError `ERR_DISK_FULL`, `ERR_BUSY`, or another error of the disk
   */
  record(action: AuditAction, asker?: AuditAsker): Promise<number>
  /** Notes that the action of an entry was refused or failed. @param reason - a code, without any data of the request */
  failed(entry: number, reason: string): void
}

/** The asker of a call that arrived over the network. @param address - used if the caller has no certificate */
export const networkRequester = (peer: PeerIdentity | null, address: string): AuditAsker =>
  peer === null ? { by: address, proof: 'address' } : { by: `${peer.kind}:${peer.name}`, proof: 'tls' }

/** The askers that an audit log has recorded, by the arguments of their calls. A service can so keep a signature. */
export const recordedRequesters = new WeakMap<object, AuditAsker>()

const audits = new WeakMap<Runtime, Audit>()

/** The audit log of a stack; null if it keeps none. */
export const auditOf = (runtime: Runtime): Audit | null => audits.get(runtime) ?? null

export function setAudit(runtime: Runtime, audit: Audit): void {
  audits.set(runtime, audit)
}

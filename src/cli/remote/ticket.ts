/** Reads and checks a person's ticket. */
import { statSync } from 'node:fs'
import { StackError } from '../../base/errors.ts'
import { knownCall } from '../../node/audit/calls.ts'
import type { TicketPlace } from '../../node/ticket-place.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { PeerIdentity } from '../../transport/trust.ts'
import { signCalls } from '../../trust/audit/call-signer.ts'
import type { Certificate } from '../../trust/certificates/certificate.ts'
import { CertificateError, type CertificateFault } from '../../trust/certificates/faults.ts'
import { readCertificates, readKey, readPemOrDer } from '../../trust/certificates/files.ts'
import { HeldCredentials } from '../../trust/certificates/held-credentials.ts'
import { certifiedKeyOf } from '../../trust/certificates/issue.ts'
import { isSamePair } from '../../trust/certificates/keys.ts'
import { enableTrust } from '../../trust/tls/enable.ts'
import { KeptRevocations } from './kept-revocations.ts'

export interface CheckedTicket {
  readonly identity: PeerIdentity
  readonly chain: readonly Certificate[]
  readonly credentials: HeldCredentials
}

const AGAIN = 'log in again: "putnext login"'
const FOREIGN: readonly CertificateFault[] = [
  ...(['unknown-root', 'unknown-issuer', 'other-root'] as const),
  ...(['self-signed', 'missing-intermediate'] as const),
]

/** @throws StackError `ERR_ACCESS`, with a message for each fault */
export function readTicket(place: TicketPlace): CheckedTicket {
  const refusal = (fault: string, hint = AGAIN): StackError =>
    new StackError('ERR_ACCESS', `the ticket in ${place.ticket} ${fault}`, { hint })
  const unusable = (error: unknown): unknown =>
    error instanceof StackError && error.code !== 'ERR_ACCESS'
      ? refusal(`cannot be used: ${error.message}`)
      : error
  try {
    const chain = readCertificates(place.ticket)
    const isKeyless = !String(readPemOrDer(place.ticket)).includes('PRIVATE KEY')
    const bound = 'a ticket works only with the key that its login made: get your own with "putnext login"'
    if (isKeyless) throw refusal('has no private key', bound)
    const key = readKey(place.ticket)
    const own = certifiedKeyOf({ key, chain })
    const credentials = new HeldCredentials({ roots: readCertificates(place.root), own, wallMs: Date.now })
    const identity = credentials.verify(
      chain.map(({ der }) => der),
      'client',
    )
    if (!isSamePair(chain[0]!.publicKey, key)) throw refusal('belongs to another key', bound)
    return { identity, chain, credentials }
  } catch (error) {
    if (!(error instanceof CertificateError)) throw unusable(error)
    if (error.fault === 'bad-signature') throw refusal('was altered: its signature does not fit its content')
    if (!FOREIGN.includes(error.fault)) throw error
    throw refusal(
      `is from a foreign authority, which is not below the root in ${place.root}`,
      'log in at your own authority: "putnext login ADDRESS --root FINGERPRINT"',
    )
  }
}

interface AppliedTicket {
  /** Changes with the ticket's file. */
  readonly version: string
  readonly ready: Promise<void>
  readonly ending: AbortController
}

const applied = new WeakMap<Runtime, AppliedTicket>()

/** Call this before each connection, so that a long-running command picks up the ticket of a later login. */
export function applyTicket(runtime: Runtime, place: TicketPlace): Promise<void> {
  const { ino, ctimeMs } = statSync(place.ticket)
  const version = `${ino} ${ctimeMs}`
  const last = applied.get(runtime)
  if (last?.version === version) return last.ready
  const { credentials } = readTicket(place)
  enableTrust(runtime, credentials)
  signCalls(runtime, credentials, knownCall)
  last?.ending.abort()
  const ending = new AbortController()
  const ready = KeptRevocations.load(place, credentials).follow(ending.signal)
  applied.set(runtime, { version, ready, ending })
  return ready
}

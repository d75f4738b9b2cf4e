/** Reports that peers refuse a node's own certificate, which the node would otherwise not notice. */

import { CertificateError } from '../../distributed/trust/certificates/faults.ts'
import type { HeldCredentials } from '../../distributed/trust/certificates/held-credentials.ts'
import { FILE_POLL_SECONDS } from '../../distributed/trust/certificates/watched-files.ts'
import { after, seconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'

/** The reason why peers refuse a node's own certificate. */
export interface CertificateProblem {
  /** `revoked`, `expired`, … */
  readonly fault: string
  readonly message: string
  readonly hint: string
}

const REVOKED_HINT =
  'peers refuse this node: get a code with "putnext ca code", join again with "putnext node join", and restart the node'

export function certificateProblemOf(credentials: HeldCredentials): CertificateProblem | null {
  const lapse = credentials.ownLapse()
  if (!(lapse instanceof CertificateError)) return null
  const { fault, message, hint = '' } = lapse
  return { fault, message, hint: fault === 'revoked' ? REVOKED_HINT : hint }
}

/**
 * Logs each new problem once.
 * @param polls - also check for expiry by a timer, which would keep a simulation from coming to rest
 */
export function logCertificateProblems(runtime: Runtime, credentials: HeldCredentials, polls: boolean): void {
  const first = certificateProblemOf(credentials)
  // Reading the files has logged all problems but this one.
  let logged = first?.fault === 'revoked' ? undefined : first?.message
  const check = (): void => {
    const problem = certificateProblemOf(credentials)
    if (problem !== null && problem.message !== logged)
      runtime.event('warn', 'trust.invalid', `${problem.message}; ${problem.hint}`)
    logged = problem?.message
  }
  const poll = (): void => {
    check()
    if (polls) runtime.timers.arm(timer, after(runtime.clock.now(), seconds(FILE_POLL_SECONDS)))
  }
  const timer = new Timer(poll)
  credentials.onRevocations = check
  runtime.ends.add(() => runtime.timers.cancel(timer))
  poll()
}

/** The signatures on requests to the control port of a node that keeps an audit log. */

import { placeWithTicket, type UserEnvironment } from '../../../node/control/ticket-place.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { AuditHead } from '../../trust/audit/log.ts'
import type { RequestTarget } from '../../trust/audit/signed-request.ts'

export const SIGNATURE_HEADER = 'putnext-signature'

/** The answer to `GET /audit`. */
export interface AuditStatus extends RequestTarget {
  readonly requiresSigned: boolean
  readonly head: AuditHead
}

/** Time for which a node without an audit log is not asked again, in ms. */
const UNAUDITED_MS = 1_000

export class ControlSigning {
  private readonly env: UserEnvironment
  private readonly askStatus: () => Promise<AuditStatus>
  private unauditedMs = Number.NEGATIVE_INFINITY

  constructor(env: UserEnvironment, askStatus: () => Promise<AuditStatus>) {
    this.env = env
    this.askStatus = askStatus
  }

  /**
   * Signs a request if the user has a ticket and the node keeps a log. Reads both anew each time, since the ticket and
   * the node's run may change during a long command.
   * @returns the headers to add
   */
  async headers(method: string, target: string, body: string): Promise<Record<string, string>> {
    const place = placeWithTicket(this.env)
    if (place === null || performance.now() - this.unauditedMs < UNAUDITED_MS) return {}
    const status = await this.askStatus().catch(error => {
      if (!(error instanceof StackError && error.code === 'ERR_NOT_FOUND')) throw error
      this.unauditedMs = performance.now()
      return null
    })
    if (status === null) return {}
    const { signControlCall } = await import('./control-signer.ts')
    const signature = signControlCall(place.ticket, status, { method, target, body })
    return signature === null ? {} : { [SIGNATURE_HEADER]: signature }
  }
}

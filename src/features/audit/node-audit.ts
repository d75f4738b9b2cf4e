/** A node's `audit`. Only a node that has the key loads this file. */
import { randomBytes } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { resolve } from 'node:path'
import { serverAudits } from '../../distributed/rpc/call-audit.ts'
import type { RpcContext } from '../../distributed/rpc/stub-types.ts'
import { type AuditHead, AuditLog } from '../../distributed/trust/audit/log.ts'
import { RequestCheck } from '../../distributed/trust/audit/request-check.ts'
import { identityOf, parseCertificates } from '../../distributed/trust/certificates/certificate.ts'
import { CertificateError } from '../../distributed/trust/certificates/faults.ts'
import type { Credentials } from '../../distributed/trust/credentials.ts'
import { controlAction, signedContent } from '../../node/control/signing/control-actions.ts'
import type { RequestTarget } from '../../node/control/signing/signed-request.ts'
import { SIGNATURE_HEADER } from '../../node/control/signing/signed-request.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Disk } from '../../stack/machine/disk.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { type AuditAction, type AuditAsker, networkRequester, setAudit } from '../../stack/transport/audit.ts'
import { auditedService, codeOf } from './audited-service.ts'
import type { AuditConfig } from './options.ts'
import { describeRpc } from './rpc-actions.ts'

const LOCAL_USER: AuditAsker = { by: 'local', proof: 'local' }
/** Shortest time between two warnings about signatures of calls, in ms. */
const WARNING_PAUSE_MS = 60_000

/** The answer to `GET /audit`. */
export interface AuditStatus extends RequestTarget {
  readonly requiresSigned: boolean
  readonly head: AuditHead
}

export class NodeAudit {
  readonly log: AuditLog
  private readonly runtime: Runtime
  private readonly check: RequestCheck
  private readonly requiresSigned: boolean
  private warnedMs = Number.NEGATIVE_INFINITY

  private constructor(runtime: Runtime, log: AuditLog, check: RequestCheck, requiresSigned: boolean) {
    this.runtime = runtime
    this.log = log
    this.check = check
    this.requiresSigned = requiresSigned
  }

  /** @param base - base directory for relative paths @throws StackError as {@link AuditLog.open} */
  static async start(
    { runtime, disk }: { readonly runtime: Runtime; readonly disk: Disk },
    { directory, requireSigned, ...limits }: AuditConfig,
    credentials: Credentials,
    base = '.',
  ): Promise<NodeAudit> {
    const { kind, name } = identityOf(parseCertificates(credentials.own!.chain)[0]!)
    const node = `${kind}:${name}`
    const { wallMs } = runtime
    const log = await AuditLog.open({
      ...limits,
      disk,
      directory: resolve(base, directory),
      node,
      credentials,
      wallMs,
      onEvent: (...event) => runtime.event(...event),
    })
    setAudit(runtime, log)
    const target = { node, run: randomBytes(16).toString('hex') }
    const audit = new NodeAudit(runtime, log, new RequestCheck(target, credentials, wallMs), requireSigned)
    serverAudits.set(runtime, {
      run: target.run,
      wrap: service => auditedService(log, audit.callerOf, service),
    })
    return audit
  }

  get status(): AuditStatus {
    return { ...this.check.target, requiresSigned: this.requiresSigned, head: this.log.head }
  }

  /**
   * Records a request of the control port that may change something, and then runs it.
   * @param body - valid JSON, or empty
   * @throws StackError `ERR_ACCESS` for a bad or missing signature; or if the entry cannot be written
   */
  async control<T>(request: IncomingMessage, body: string, run: () => T): Promise<Awaited<T>> {
    const call = { method: request.method!, target: request.url!, body }
    const action = controlAction(call, describeRpc)
    if (action === null) return await run()
    const requester = await this.requesterOf(request, action, signedContent(call))
    const entry = await this.log.record(action, requester).catch(error => {
      // A full disk must not keep a node from ending.
      if (action.action === 'control.shutdown') return 0
      throw error
    })
    try {
      return await run()
    } catch (error) {
      this.log.failed(entry, codeOf(error))
      throw error
    }
  }

  /**
   * The asker of a call over the network. A signature that cannot be used counts as none: the caller could have left it
   * out, and a wrong clock or another version of Putnext must not stop its calls.
   */
  private readonly callerOf = (action: AuditAction, context: RpcContext): AuditAsker => {
    const vouched = networkRequester(context.principal.identity ?? null, context.peer)
    if (!context.signature) return vouched
    try {
      const signed = this.check.verifyRequester(context.signature.text, action, context.signature.args)
      if (signed.by === vouched.by) return signed
      throw new StackError('ERR_ACCESS', `it is that of ${signed.by}`)
    } catch (error) {
      const nowMs = this.runtime.wallMs()
      if (nowMs < this.warnedMs + WARNING_PAUSE_MS) return vouched
      this.warnedMs = nowMs
      const text = `${action.action} of ${vouched.by} is recorded without its signature: ${(error as Error).message}`
      this.runtime.event('warn', 'audit.unsigned', text)
      return vouched
    }
  }

  private async requesterOf(
    { headers }: IncomingMessage,
    action: AuditAction,
    content: string,
  ): Promise<AuditAsker> {
    const header = headers[SIGNATURE_HEADER]
    try {
      if (typeof header === 'string') return this.check.verifyRequester(header, action, content)
      if (!this.requiresSigned) return LOCAL_USER
      throw new StackError('ERR_ACCESS', 'this node accepts only signed changes', {
        hint: 'get a ticket first: putnext login',
      })
    } catch (error) {
      // An expired ticket, or one for another cluster, is as good as none.
      if (error instanceof CertificateError && !this.requiresSigned) return LOCAL_USER
      const detail = { action: action.action, reason: (error as Error).message.slice(0, 200) }
      await this.log.record({ action: 'control.refused', detail }, LOCAL_USER).catch(() => {})
      throw error
    }
  }
}

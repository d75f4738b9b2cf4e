/** A node's `audit`. Only a node that has the key loads this folder. */
import { randomBytes } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { resolve } from 'node:path'
import { StackError } from '../../base/errors.ts'
import type { Disk } from '../../machine/disk.ts'
import { setServiceWrapper } from '../../rpc/service-wrapper.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { type AuditAction, type AuditAsker, setAudit } from '../../transport/audit.ts'
import { AuditLog } from '../../trust/audit/log.ts'
import { RequestCheck } from '../../trust/audit/request-check.ts'
import { identityOf, parseCertificates } from '../../trust/certificates/certificate.ts'
import { CertificateError } from '../../trust/certificates/faults.ts'
import type { Credentials } from '../../trust/credentials.ts'
import type { AuditConfig } from '../config-audit.ts'
import { type AuditStatus, SIGNATURE_HEADER } from '../control-signing.ts'
import { auditedService, codeOf } from './calls.ts'
import { contentOf, controlAction } from './control-actions.ts'

const LOCAL_USER: AuditAsker = { by: 'local', proof: 'local' }

export class NodeAudit {
  readonly log: AuditLog
  private readonly check: RequestCheck
  private readonly requiresSigned: boolean

  private constructor(log: AuditLog, check: RequestCheck, requiresSigned: boolean) {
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
      ...{ ...limits, disk, directory: resolve(base, directory), node, credentials, wallMs },
      onEvent: (...event) => runtime.event(...event),
    })
    setAudit(runtime, log)
    setServiceWrapper(runtime, service => auditedService(log, service))
    const target = { node, run: randomBytes(16).toString('hex') }
    return new NodeAudit(log, new RequestCheck(target, credentials, wallMs), requireSigned)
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
    const action = controlAction(call)
    if (action === null) return await run()
    const asker = await this.askerOf(request, action, contentOf(call))
    const entry = await this.log.record(action, asker).catch(error => {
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

  private async askerOf(
    { headers }: IncomingMessage,
    action: AuditAction,
    content: string,
  ): Promise<AuditAsker> {
    const header = headers[SIGNATURE_HEADER]
    try {
      if (typeof header === 'string') return this.check.askerOf(header, action, content)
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

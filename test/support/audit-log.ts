/** An audit log on a virtual disk, with the means to sign requests and to verify a copy. */

import { readIfExists } from '../../src/distributed/base/whole-file.ts'
import { parseAuditFileName } from '../../src/distributed/trust/audit/entry.ts'
import { AuditLog, type AuditLogOptions } from '../../src/distributed/trust/audit/log.ts'
import { RequestCheck } from '../../src/distributed/trust/audit/request-check.ts'
import {
  type AuditReport,
  type AuditVerifyOptions,
  verifyAudit,
} from '../../src/distributed/trust/audit/verify.ts'
import { VirtualDisk } from '../../src/lab/sim/disk.ts'
import { AuditSigner, signRequest } from '../../src/node/control/signing/signed-request.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import type { Instant } from '../../src/stack/base/time.ts'
import type { AuditAction, AuditAsker } from '../../src/stack/transport/audit.ts'
import { TestAuthority } from './trust.ts'

/** The text of each file, by its name. */
export type AuditCopy = Record<string, string>

export class AuditCluster {
  nowMs = Date.UTC(2030, 0, 1)
  readonly wallMs = (): number => this.nowMs
  readonly authority = new TestAuthority(this.wallMs)
  readonly credentials = this.authority.credentials('node:n1')
  readonly alice = new AuditSigner(this.authority.issue('person:alice'))
  readonly target = { node: 'node:n1', run: 'one' }
  readonly check = new RequestCheck(this.target, this.credentials, this.wallMs)

  sign(action: AuditAction, signer = this.alice): string {
    return signRequest(signer, this.target, action, 'content', this.nowMs)
  }

  asker(action: AuditAction): AuditAsker {
    return this.check.verifyRequester(this.sign(action), action, 'content')
  }

  verify(copy: AuditCopy, options: Partial<AuditVerifyOptions> = {}): AuditReport {
    const files = Object.entries(copy).map(([name, text]) => ({
      name,
      read: () => Buffer.from(text, 'latin1'),
    }))
    return verifyAudit(files, { roots: this.authority.root.chain, isComplete: true, ...options })
  }
}

export class AuditMachine {
  readonly disk: VirtualDisk
  readonly events: string[] = []
  private readonly cluster: AuditCluster

  constructor(cluster: AuditCluster, seed = 1) {
    this.cluster = cluster
    const time = { now: () => 0 as Instant, setAlarm: (_: Instant, ring: () => void) => setImmediate(ring) }
    this.disk = new VirtualDisk(time, new Prng(seed))
  }

  open(options: Partial<AuditLogOptions> = {}): Promise<AuditLog> {
    const { credentials, wallMs } = this.cluster
    return AuditLog.open({
      ...{ disk: this.disk.mount(), directory: '/audit', node: 'node:n1', credentials, wallMs },
      ...{ fileBytes: 2 ** 20, files: 100, whenFull: 'refuse', onEvent: (_, name) => this.events.push(name) },
      ...options,
    })
  }

  async copy(): Promise<AuditCopy> {
    const disk = this.disk.share()
    const copy: AuditCopy = {}
    for (const name of await disk.list('/audit'))
      if (parseAuditFileName(name) !== null)
        copy[name] = (await readIfExists(disk, `/audit/${name}`, 2 ** 24))!.toString('latin1')
    return copy
  }
}

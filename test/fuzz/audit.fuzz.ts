import { auditFileName } from '../../src/distributed/trust/audit/entry.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import { AuditCluster, AuditMachine } from '../support/audit-log.ts'
import type { FuzzTarget } from './target.ts'

const ACTION = { action: 'store.write', detail: { writes: [{ put: 'a', bytes: 1 }] } }
const NAME = auditFileName(1)
const cluster = new AuditCluster()
const machine = new AuditMachine(cluster)
const log = await machine.open()
const hashes = ['', log.head.hash]
for (const asker of [cluster.asker(ACTION), undefined]) {
  await log.record(ACTION, asker)
  hashes.push(log.head.hash)
}

export const targets: readonly FuzzTarget[] = [
  {
    name: 'audit-log',
    seeds: [Buffer.from((await machine.copy())[NAME]!, 'latin1')],
    run(input) {
      const { head, fault } = cluster.verify({ [NAME]: Buffer.from(input).toString('latin1') })
      assert(head.hash === hashes[head.number], 'only entries of the node are accepted')
      return `${fault?.kind} ${fault?.entry}`
    },
  },
  {
    name: 'audit-request',
    seeds: [Buffer.from(cluster.sign(ACTION))],
    run(input) {
      try {
        const { by } = cluster.check.verifyRequester(Buffer.from(input).toString('latin1'), ACTION, 'content')
        assert(by === 'person:alice', 'only the signer is accepted')
        return by
      } catch (error) {
        if (!(error instanceof StackError)) throw error
        return error.message.slice(0, 24)
      }
    },
  },
]

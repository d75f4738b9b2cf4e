/** The calls of the store that an audit log records. Reads, watches and renewals of leases are left out. */

import { factsOf, writesOf } from '../../../node/control/signing/control-actions.ts'
import type { AuditDetail } from '../../../stack/transport/audit.ts'
import { readSeveral } from '../../store/protocol/several.ts'
import { storeV1Procedures } from '../../store/protocol/store-types.ts'
import { type AuditRule, auditedCalls } from './audited-calls.ts'

/** Fields of the store's requests that hold no value, cookie or password. */
const STORE_FACTS = new Set(
  'lease ttlMs savepoint wish name address port isCommitted byHand isEnforced user role removedUser addedRole removedRole key end reads writes'.split(
    ' ',
  ),
)
const facts = (argument: unknown): AuditDetail => factsOf(argument, STORE_FACTS, 3)
const FULL = 'disk-full'
const notDone = (): unknown => ({ isDone: false, refusal: FULL })
const plain: AuditRule = { detail: facts, refusal: () => FULL }
const writing: AuditRule = { detail: writesOf, refusal: () => FULL }
const granting: AuditRule = {
  verb: 'grant',
  detail: facts,
  refusal: () => ({ isGranted: false, refusal: FULL }),
}

export const STORE_CALLS = auditedCalls('store', storeV1Procedures, {
  txn: { verb: 'write', detail: writesOf, refusal: notDone },
  together: { detail: writesOf, refusal: notDone },
  changeAll: {
    verb: 'write',
    detail: command => writesOf(readSeveral(command)),
    refusal: (_, command) => readSeveral(command).map(notDone),
  },
  prepare: writing,
  among: writing,
  site: writing,
  grant: granting,
  grantAs: granting,
  release: plain,
  revoke: plain,
  compact: plain,
  jump: plain,
  succeed: plain,
  decide: plain,
  found: plain,
  changeMembers: plain,
  changePeople: plain,
})

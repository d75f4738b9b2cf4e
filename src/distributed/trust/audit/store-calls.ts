/** The calls of the store that an audit log records. Reads, watches and renewals of leases are left out. */

import { pickFields, writtenKeys } from '../../../node/control/signing/control-actions.ts'
import type { AuditDetail } from '../../../stack/transport/audit.ts'
import { decodeChangeBatch } from '../../store/protocol/change-batch.ts'
import { storeV1Procedures } from '../../store/protocol/store-types.ts'
import { type AuditRule, auditedCalls } from './audited-calls.ts'

/** Fields of the store's requests that hold no value, cookie or password. */
const LOGGED_FIELDS = new Set(
  'lease ttlMs savepoint wish name address port isCommitted byHand isEnforced user role removedUser addedRole removedRole key end reads writes'.split(
    ' ',
  ),
)
const loggedFields = (argument: unknown): AuditDetail => pickFields(argument, LOGGED_FIELDS, 3)
const FULL = 'disk-full'
const notDone = (): unknown => ({ isDone: false, refusal: FULL })
const plainRule: AuditRule = { detail: loggedFields, refusal: () => FULL }
const writeRule: AuditRule = { detail: writtenKeys, refusal: () => FULL }
const grantRule: AuditRule = {
  verb: 'grant',
  detail: loggedFields,
  refusal: () => ({ isGranted: false, refusal: FULL }),
}

export const STORE_CALLS = auditedCalls('store', storeV1Procedures, {
  txn: { verb: 'write', detail: writtenKeys, refusal: notDone },
  together: { detail: writtenKeys, refusal: notDone },
  changeAll: {
    verb: 'write',
    detail: command => writtenKeys(decodeChangeBatch(command)),
    refusal: (_, command) => decodeChangeBatch(command).map(notDone),
  },
  prepare: writeRule,
  among: writeRule,
  site: writeRule,
  grant: grantRule,
  grantAs: grantRule,
  release: plainRule,
  revoke: plainRule,
  compact: plainRule,
  jump: plainRule,
  succeed: plainRule,
  decide: plainRule,
  found: plainRule,
  changeMembers: plainRule,
  changePeople: plainRule,
})

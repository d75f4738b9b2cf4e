/** The calls of a centre that an audit log records. */

import { auditedCalls } from '../../../../distributed/trust/audit/audited-calls.ts'
import { pickFields, shortText } from '../../../../node/control/signing/control-actions.ts'
import type { AuditDetail } from '../../../../stack/transport/audit.ts'
import { type CommandCall, commandsV1Procedures } from './centre-types.ts'
import { refusedReply } from './replies.ts'

/** The fields of a request that an entry shows. Values of node files may be secret, so they are not among them. */
const AUDITED_FIELDS: ReadonlySet<string> = new Set([
  ...['node', 'group', 'target', 'key', 'id', 'change', 'number'],
  ...['name', 'kind', 'version', 'digest', 'offset', 'action'],
])

function detail({ name, request }: CommandCall): AuditDetail {
  const command = shortText(name)
  try {
    return { ...pickFields(Object(JSON.parse(request)), AUDITED_FIELDS, 1), command }
  } catch {
    return { command }
  }
}

export const CENTRE_CALLS = auditedCalls('centre', commandsV1Procedures, {
  change: { detail, refusal: refusedReply },
})

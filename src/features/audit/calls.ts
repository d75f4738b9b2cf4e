/** The services whose calls a node's audit log records, and that nodes and commands sign. Add a new service here. */

import { callFinder } from '../../distributed/trust/audit/audited-calls.ts'
import { STORE_CALLS } from '../../distributed/trust/audit/store-calls.ts'
import { CENTRE_CALLS } from '../centre/service/protocol/audited.ts'
import { JOB_CALLS } from '../cluster/service/jobs/audited.ts'

export const findAuditedCall = callFinder([...STORE_CALLS, ...JOB_CALLS, ...CENTRE_CALLS])

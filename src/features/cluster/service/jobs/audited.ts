/** The calls of jobs that an audit log records. Reads and the transfer of files are left out. */

import { auditedCalls } from '../../../../distributed/trust/audit/audited-calls.ts'
import { shortText } from '../../../../node/control/signing/control-actions.ts'
import type { StackError } from '../../../../stack/base/errors.ts'
import type { AuditDetail } from '../../../../stack/transport/audit.ts'
import { jobsV1Procedures, type Order, type SubmitReply } from './jobs-types.ts'

/** Arguments and the values of variables may be secret, so only their number and names are shown. */
const orderDetail = ({ name, command, files, environment, nodes }: Order): AuditDetail => ({
  name,
  program: shortText(command[0] ?? ''),
  arguments: Math.max(0, command.length - 1),
  nodes,
  files: files.map(file => file.name),
  variables: environment.map(variable => variable.name),
})

const refusal = ({ code, message, hint = '' }: StackError): unknown => ({
  isDone: false,
  refusal: { code, message: shortText(message), hint: shortText(hint) },
})

const outcome = (result: SubmitReply, entry: number) => ({
  action: 'jobs.accepted',
  detail: { entry, job: Number((result as { id: bigint }).id) },
})

export const JOB_CALLS = auditedCalls('jobs', jobsV1Procedures, {
  submit: { detail: orderDetail, refusal, outcome },
  request: { verb: 'submit', detail: ({ order }) => orderDetail(order), refusal, outcome },
  cancel: { detail: id => ({ job: Number(id) }), refusal },
})

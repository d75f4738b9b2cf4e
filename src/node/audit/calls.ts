/** The remote calls that an audit log records: those that change the store or jobs. */
import { type ErrorCode, StackError } from '../../base/errors.ts'
import type { RpcHandler, RpcProcedure, RpcService } from '../../rpc/stub-types.ts'
import { jobsV1Procedures, type Order } from '../../service/jobs/jobs-types.ts'
import { readSeveral } from '../../store/protocol/several.ts'
import { storeV1Procedures } from '../../store/protocol/store-types.ts'
import { type Audit, type AuditAction, type AuditDetail, networkAsker } from '../../transport/audit.ts'
import { factsOf, shortText, writesOf } from '../../transport/audit-details.ts'

/** The rule for a procedure that may change something. */
interface RecordedCall {
  /** @returns null if this call changes nothing */
  readonly detail: (argument: never) => AuditDetail | null
  /** The result that refuses the call, because its entry cannot be written. */
  readonly refusal: (error: StackError, argument: never) => unknown
}

/** Fields of the store's requests that hold no value, cookie or password. */
const STORE_FACTS = new Set(
  'lease ttlMs savepoint wish name address port isCommitted byHand isEnforced user role removedUser addedRole removedRole key end reads writes'.split(
    ' ',
  ),
)
const facts = (argument: unknown): AuditDetail => factsOf(argument, STORE_FACTS, 3)
const FULL = 'disk-full'
const notDone = (): unknown => ({ isDone: false, refusal: FULL })
const plain: RecordedCall = { detail: facts, refusal: () => FULL }
const granting: RecordedCall = { detail: facts, refusal: () => ({ isGranted: false, refusal: FULL }) }
const writing: RecordedCall = { detail: writesOf, refusal: () => FULL }

const STORE_CALLS: Readonly<Record<string, RecordedCall>> = {
  txn: { detail: writesOf, refusal: notDone },
  together: { detail: writesOf, refusal: notDone },
  changeAll: {
    detail: (command: Uint8Array) => writesOf(readSeveral(command)),
    refusal: (_, command: Uint8Array) => readSeveral(command).map(notDone),
  },
  ...{ prepare: writing, among: writing, site: writing, grant: granting, grantAs: granting },
  ...{ release: plain, revoke: plain, compact: plain, jump: plain, decide: plain, found: plain },
  ...{ changeMembers: plain, changePeople: plain },
}

/** Arguments and the values of variables may be secret, so only their number and names are shown. */
const orderDetail = ({ name, command, files, environment, nodes }: Order): AuditDetail => ({
  ...{ name, program: shortText(command[0] ?? ''), arguments: Math.max(0, command.length - 1), nodes },
  files: files.map(file => file.name),
  variables: environment.map(variable => variable.name),
})
const jobRefusal = ({ code, message, hint = '' }: StackError): unknown => ({
  isDone: false,
  refusal: { code, message: shortText(message), hint: shortText(hint) },
})

const JOB_CALLS: Readonly<Record<string, RecordedCall>> = {
  submit: { detail: orderDetail, refusal: jobRefusal },
  request: { detail: ({ order }: { order: Order }) => orderDetail(order), refusal: jobRefusal },
  cancel: { detail: (id: bigint) => ({ job: Number(id) }), refusal: jobRefusal },
}

/** Actions whose procedure has a less plain name. */
const RENAMED: Readonly<Record<string, string>> = {
  'jobs.request': 'jobs.submit',
  'store.txn': 'store.write',
  'store.changeAll': 'store.write',
  'store.grantAs': 'store.grant',
}

export interface KnownCall {
  readonly procedure: RpcProcedure<unknown, unknown>
  readonly action: string
  /** Undefined for a procedure that only reads, renews a lease or moves a job's files. */
  readonly rule: RecordedCall | undefined
}

const keyOf = ({
  program,
  version,
  procedure,
}: Pick<KnownCall['procedure'], 'program' | 'version' | 'procedure'>): string =>
  `${program} ${version} ${procedure}`

const knownCalls = (
  part: string,
  procedures: object,
  rules: Readonly<Record<string, RecordedCall>>,
): [string, KnownCall][] =>
  Object.entries(procedures).map(([name, procedure]) => [
    keyOf(procedure),
    { procedure, action: RENAMED[`${part}.${name}`] ?? `${part}.${name}`, rule: rules[name] },
  ])

const CALLS = new Map([
  ...knownCalls('store', storeV1Procedures, STORE_CALLS),
  ...knownCalls('jobs', jobsV1Procedures, JOB_CALLS),
])

export const knownCall = (procedure: Parameters<typeof keyOf>[0]): KnownCall | undefined =>
  CALLS.get(keyOf(procedure))

/** @returns null if the call changes nothing */
export function actionOfCall({ action, rule }: KnownCall, argument: unknown): AuditAction | null {
  const detail = rule?.detail(argument as never) ?? null
  return detail === null ? null : { action, detail }
}

interface CallResult {
  readonly refusal?: string | { readonly code: string }
  readonly done?: { readonly result: { readonly succeeded: boolean } }
  readonly id?: bigint
}

/** @returns the code of a refusal; empty for success */
function failureIn(result: unknown): string {
  if (typeof result === 'string') return /^[\w-]*/.exec(result)![0]
  if (Array.isArray(result)) {
    const failures = result.map(failureIn)
    return shortText(
      failures.flatMap((failure, at) => (failure === '' ? [] : `change ${at + 1}: ${failure}`)).join(', '),
    )
  }
  const { refusal = '', done } = (result ?? {}) as CallResult
  if (done?.result.succeeded === false) return 'compare'
  return typeof refusal === 'string' ? failureIn(refusal) : refusal.code
}

export const codeOf = (error: unknown): ErrorCode => (error instanceof StackError ? error.code : 'ERR_HOST')

/** Records each change before it is made. */
export function auditedService(audit: Audit, service: RpcService): RpcService {
  const audited = (handler: RpcHandler): RpcHandler => {
    const call = knownCall(handler.procedure)
    if (call?.rule === undefined) return handler
    const { refusal } = call.rule
    const handle: RpcHandler['handle'] = (argument, context) => {
      const action = actionOfCall(call, argument)
      if (action === null) return handler.handle(argument, context)
      const run = async (entry: number): Promise<unknown> => {
        try {
          const result = await handler.handle(argument, context)
          const failure = failureIn(result)
          const job = action.action === 'jobs.submit' ? (result as CallResult).id : undefined
          if (failure !== '') audit.failed(entry, failure)
          else if (job !== undefined)
            audit.record({ action: 'jobs.accepted', detail: { entry, job: Number(job) } }).catch(() => {})
          return result
        } catch (error) {
          audit.failed(entry, codeOf(error))
          throw error
        }
      }
      const asker = networkAsker(context.principal.identity ?? null, context.peer)
      return audit.record(action, asker).then(run, error => refusal(error, argument as never))
    }
    return { ...handler, handle }
  }
  return { ...service, handlers: service.handlers.map(audited) }
}

/** The declaration of the remote calls that an audit log records. A server records by it, and a client signs by it. */
import type { StackError } from '../../../stack/base/errors.ts'
import type { AuditAction, AuditDetail } from '../../../stack/transport/audit.ts'
import type { RpcProcedure } from '../../rpc/stub-types.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'

/** The rule for a procedure that may change something. */
export interface AuditRule<Argument = unknown, Result = unknown> {
  /** Last word of the action; the procedure's name by default. */
  readonly verb?: string
  /**
   * The facts for the log. Client and server both compute them, so they may depend on the argument only.
   * @returns null if this call changes nothing
   */
  detail(argument: Argument): AuditDetail | null
  /** The result for a call whose entry cannot be written. By default the server answers SYSTEM_ERR. */
  refusal?(error: StackError, argument: Argument): unknown
  /** A further entry, written after the call of `entry` has succeeded. */
  outcome?(result: Result, entry: number): AuditAction
}

export interface AuditedCall {
  readonly procedure: RpcProcedure<unknown, unknown>
  readonly action: string
  /** Undefined for a procedure that is not recorded. */
  readonly rule: AuditRule | undefined
}

type ProcedureNumbers = Pick<AuditedCall['procedure'], 'program' | 'version' | 'procedure'>

export type AuditRules<Procedures> = {
  readonly [Name in keyof Procedures]?: Procedures[Name] extends RpcProcedure<infer Argument, infer Result>
    ? AuditRule<Argument, Result>
    : never
}

/**
 * Declares which procedures of a program are recorded.
 * @param part - first word of the actions, as `jobs` in `jobs.submit`
 * @param procedures - the table that `rpcgen` made
 */
export const auditedCalls = <Procedures extends object>(
  part: string,
  procedures: Procedures,
  rules: AuditRules<Procedures>,
): AuditedCall[] =>
  Object.entries(procedures).map(([name, procedure]) => {
    const rule = rules[name as keyof Procedures] as AuditRule | undefined
    return { procedure, action: `${part}.${rule?.verb ?? name}`, rule }
  })

const keyOf = ({ program, version, procedure }: ProcedureNumbers): string =>
  `${program} ${version} ${procedure}`

export type CallFinder = (procedure: ProcedureNumbers) => AuditedCall | undefined

export function callFinder(calls: readonly AuditedCall[]): CallFinder {
  const byKey = new Map(calls.map(call => [keyOf(call.procedure), call]))
  return procedure => byKey.get(keyOf(procedure))
}

/** @returns null if the call changes nothing */
export function actionOfCall({ action, rule }: AuditedCall, argument: unknown): AuditAction | null {
  const detail = rule?.detail(argument) ?? null
  return detail === null ? null : { action, detail }
}

/** As {@link actionOfCall}, for arguments as XDR. @throws XdrError */
export const actionOfBytes = (call: AuditedCall, args: Uint8Array): AuditAction | null =>
  actionOfCall(call, new XdrBytes().decode(call.procedure.argument, args))

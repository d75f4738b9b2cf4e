/**
 * Command levels: which commands a version of this program supports. Members of one store may run different versions
 * during an upgrade. So a kind of command enters the log only when all members support its level. The leader asks them,
 * and records the level with the membership.
 * The effect of a command never changes: different behaviour needs a new kind, with a level of its own. The same holds
 * for parts of a snapshot.
 */
import { type Command, CommandKind, type Operation, OperationKind, type Txn } from './store-types.ts'

export const LEVEL = 5

/** Level that allows several changes in one entry. */
export const BATCH_LEVEL = 2

/** Level that allows revision jumps, and values longer than {@link SHORT_VALUE_BYTES}. */
export const JUMP_LEVEL = 3
const SHORT_VALUE_BYTES = 1024 * 1024

/** Level that allows displaced entries and the outcomes of savepoints in a snapshot. */
export const LEASE_ENDS_LEVEL = 5

/** Level that allows users and roles. */
export const AUTH_LEVEL = 4

/** Level that allows a store to record its predecessors. */
export const PREDECESSORS_LEVEL = 5

/** @param bytes - size of the command in the log @returns whether members at `level` can read the command */
export function isSupportedAt(level: number, command: Command, bytes: number): boolean {
  if (command.kind === CommandKind.PEOPLE) return level >= AUTH_LEVEL
  if (command.kind === CommandKind.SUCCEED) return level >= PREDECESSORS_LEVEL
  if (level >= JUMP_LEVEL) return true
  return (
    command.kind !== CommandKind.JUMP && (bytes <= SHORT_VALUE_BYTES || !txnsOf(command).some(hasLongValue))
  )
}

function txnsOf(command: Command): readonly Txn[] {
  if (command.kind === CommandKind.CHANGE) return [command.change.txn]
  if (command.kind === CommandKind.SEVERAL) return command.several.map(({ txn }) => txn)
  if (command.kind === CommandKind.PREPARE) return [command.prepare.change.txn]
  if (command.kind === CommandKind.COMMIT) return [command.commit.change.txn]
  return command.kind === CommandKind.SITE && command.site.prepare !== null
    ? [command.site.prepare.change.txn]
    : []
}

const isLong = ({ value }: { readonly value: Uint8Array }): boolean => value.length > SHORT_VALUE_BYTES

const putsLongValue = (operation: Operation): boolean =>
  operation.kind === OperationKind.PUT
    ? isLong(operation.put)
    : operation.kind === OperationKind.TXN && hasLongValue(operation.txn)

const hasLongValue = ({ compares, success, failure }: Txn): boolean =>
  compares.some(isLong) || success.some(putsLongValue) || failure.some(putsLongValue)

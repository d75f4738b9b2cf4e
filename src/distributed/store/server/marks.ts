/** Words for a store's commands on the timeline. They name keys, and never show values or cookies. */
import { unreachable } from '../../../stack/base/errors.ts'
import type { Mark } from '../../../stack/base/mark.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import { shortLease } from '../lease/marks.ts'
import { keyText } from '../protocol/bytes.ts'
import { type Command, CommandKind, commandXdr, OperationKind, type Txn } from '../protocol/store-types.ts'
import { shortTxn } from '../state/state.ts'

type MarkLabel = Pick<Mark, 'text' | 'key'>

const xdr = new XdrBytes()

/** The first change of a transaction, and the number of its other operations. */
export function txnLabel({ success, failure }: Txn): MarkLabel {
  const all = [...success, ...failure]
  for (const one of all) {
    if (one.kind === OperationKind.RANGE) continue
    if (one.kind === OperationKind.TXN) return txnLabel(one.txn)
    const [verb, bytes] = one.kind === OperationKind.PUT ? ['put', one.put.key] : ['remove', one.remove.key]
    const key = keyText(bytes)
    return { text: `${verb} ${key}${success.length > 1 ? ` and ${success.length - 1} more` : ''}`, key }
  }
  return { text: 'no change' }
}

function commandLabel(command: Command): MarkLabel {
  const txnStepLabel = (text: string, id: Uint8Array): MarkLabel => ({
    text: `${text} transaction ${shortTxn(id)}`,
    key: shortTxn(id),
  })
  switch (command.kind) {
    case CommandKind.CHANGE:
      return txnLabel(command.change.txn)
    case CommandKind.SEVERAL: {
      const [first, ...others] = command.several
      const words = first === undefined ? { text: 'no change' } : txnLabel(first.txn)
      return others.length === 0
        ? words
        : { ...words, text: `${words.text}, and ${others.length} other changes` }
    }
    case CommandKind.GRANT:
      return { text: `grant lease ${shortLease(command.grant.lease)}` }
    case CommandKind.REVOKE:
      return { text: `end lease ${shortLease(command.revoked)}` }
    case CommandKind.FINISH:
      return { text: `release lease ${shortLease(command.finished)}` }
    case CommandKind.COMPACT:
      return { text: `forget the history before revision ${command.compacted}` }
    case CommandKind.JUMP:
      return { text: `jump to revision ${command.jumped}` }
    case CommandKind.PREPARE:
      return txnStepLabel('prepare', command.prepare.id)
    case CommandKind.DECIDE:
      return txnStepLabel(command.decide.isCommitted ? 'commit' : 'abort', command.decide.id)
    case CommandKind.COMMIT:
      return txnStepLabel('commit', command.commit.id)
    case CommandKind.FORGET:
      return txnStepLabel('forget', command.forgotten)
    case CommandKind.SITE:
      return txnStepLabel(`note "${command.site.phase}" for`, command.site.id)
    case CommandKind.FOUND:
      return { text: "the store's number" }
    case CommandKind.SUCCEED:
      return { text: 'the stores that this one succeeds' }
    case CommandKind.PEOPLE:
      return { text: 'a change of users or roles' }
    default:
      return unreachable(command)
  }
}

export function describeCommand(data: Uint8Array): MarkLabel {
  try {
    return commandLabel(xdr.decode(commandXdr, data))
  } catch {
    // Applying the entry reports the error. A watcher must not make it come sooner.
    return { text: 'a command that this version cannot read' }
  }
}

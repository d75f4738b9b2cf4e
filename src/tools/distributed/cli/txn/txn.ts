/** `putnext txn`: unfinished transactions across several stores. */
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { OpenStage, type OpenTxn } from '../../../../distributed/store/protocol/store-types.ts'
import type { CommandRun } from '../../../cli/command.ts'
import { UsageError } from '../../../cli/exit-codes.ts'
import { chosen, inLine, keyText, leaderApi } from '../remote/node-store.ts'

const STAGES: Readonly<Record<OpenStage, string>> = {
  [OpenStage.IN_DOUBT]: 'in doubt',
  [OpenStage.DECIDED_BY_HAND]: 'decided by hand',
  [OpenStage.CONTRADICTED]: 'contradicted',
  [OpenStage.TELLING]: 'telling others',
}

const idOf = ({ id }: OpenTxn): string => Buffer.from(id).toString('hex')

export const txnList: CommandRun = async invocation => {
  const { args, out } = invocation
  const open = await (await leaderApi(invocation)).openTxns()
  const shown = args.flag('in-doubt') ? open.filter(({ stage }) => stage === OpenStage.IN_DOUBT) : open
  const transactions = shown.map(txn => ({
    id: idOf(txn),
    state: STAGES[txn.stage],
    ...(txn.stage === OpenStage.IN_DOUBT ? {} : { decision: txn.isCommitted ? 'commit' : 'abort' }),
    ageSeconds: txn.ageMs / 1_000,
    ...(txn.stage === OpenStage.TELLING ? {} : { coordinator: placeOf(txn) }),
    keys: txn.keys.map(keyText),
    keyCount: txn.keyCount,
    evidence: txn.evidence,
  }))
  out.report({ transactions }, () =>
    transactions.length === 0 ? 'none' : transactions.map(txn => textOf(txn)).join('\n'),
  )
}

/** Formats the coordinator. A replicated store has a name but no single address. */
const placeOf = ({ coordinator: { name, address, port } }: OpenTxn): string =>
  address === '' ? name : `${name} (${address}:${port})`

interface Shown {
  readonly id: string
  readonly state: string
  readonly decision?: string
  readonly ageSeconds: number
  readonly coordinator?: string
  readonly keys: readonly string[]
  readonly keyCount: number
  readonly evidence: string
}

function textOf({ id, state, decision, ageSeconds, coordinator, keys, keyCount, evidence }: Shown): string {
  const more = keyCount > keys.length ? ` and ${keyCount - keys.length} more` : ''
  return [
    `${id} ${state}${decision === undefined ? '' : ` (${decision})`}, ${Math.round(ageSeconds)} s old`,
    ...(coordinator === undefined ? [] : [`  coordinator: ${coordinator}`]),
    ...(keys.length === 0 ? [] : [`  locked here: ${keys.map(key => inLine(key, ', ')).join(', ')}${more}`]),
    `  evidence: ${evidence}`,
  ].join('\n')
}

export const txnResolve: CommandRun = async invocation => {
  const { args, out } = invocation
  const decision = args.required('DECISION')
  if (decision !== 'commit' && decision !== 'abort')
    throw new UsageError(`"${decision}" is not a decision`, 'write commit or abort')
  const store = await leaderApi(invocation)
  const open = (await store.openTxns()).filter(({ stage }) => stage === OpenStage.IN_DOUBT)
  const txn = chosen(open, idOf, args.required('ID'), `txn list ${args.required('NODE')} --in-doubt`)
  const { cluster } = await store.status()
  const refusal = await store.decide({
    id: txn.id,
    participant: cluster,
    isCommitted: decision === 'commit',
    byHand: true,
  })
  if (refusal !== '') throw new StoreRefusal(refusal)
  out.report({ id: idOf(txn), decision }, `${idOf(txn)}: ${decision}, by hand`)
}

/** `putnext txn`: unfinished transactions across several stores. */
import { STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { OpenStage, type OpenTxn } from '../../../../distributed/store/protocol/store-types.ts'
import { parseAddress } from '../../../../stack/base/address/address.ts'
import { splitHostPort } from '../../../../stack/base/address/hosts.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { parsePort } from '../../../../tools/cli/remote/dial.ts'
import { findByIdPrefix, inLine, keyText, leaderApi } from '../../../shared/cli/remote/node-store.ts'

const STAGES: Readonly<Record<OpenStage, string>> = {
  [OpenStage.IN_DOUBT]: 'in doubt',
  [OpenStage.DECIDED_BY_HAND]: 'decided by hand',
  [OpenStage.CONTRADICTED]: 'contradicted',
  [OpenStage.NOTIFYING]: 'telling others',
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
    ...(txn.stage === OpenStage.NOTIFYING ? {} : { coordinator: formatCoordinator(txn) }),
    keys: txn.keys.map(keyText),
    keyCount: txn.keyCount,
    evidence: txn.evidence,
  }))
  const node = args.required('NODE')
  const remedy = [
    `If a store has moved: putnext txn locate ${node} ADDRESS`,
    `If it is gone for good: putnext txn resolve ${node} ID DECISION`,
  ].slice(0, shown.some(({ stage }) => stage === OpenStage.IN_DOUBT) ? 2 : 1)
  out.report({ transactions }, () =>
    transactions.length === 0
      ? 'none'
      : [...transactions.map(txn => formatTransaction(txn)), ...remedy].join('\n'),
  )
}

/** Formats the coordinator. A replicated store has a name but no single address. */
const formatCoordinator = ({ coordinator: { name, address, port } }: OpenTxn): string =>
  address === '' ? name : `${name} (${address}:${port})`

interface TxnDocument {
  readonly id: string
  readonly state: string
  readonly decision?: string
  readonly ageSeconds: number
  readonly coordinator?: string
  readonly keys: readonly string[]
  readonly keyCount: number
  readonly evidence: string
}

function formatTransaction({
  id,
  state,
  decision,
  ageSeconds,
  coordinator,
  keys,
  keyCount,
  evidence,
}: TxnDocument): string {
  const more = keyCount > keys.length ? ` and ${keyCount - keys.length} more` : ''
  return [
    `${id} ${state}${decision === undefined ? '' : ` (${decision})`}, ${Math.round(ageSeconds)} s old`,
    ...(coordinator === undefined ? [] : [`  coordinator: ${coordinator}`]),
    ...(keys.length === 0 ? [] : [`  locked here: ${keys.map(key => inLine(key, ', ')).join(', ')}${more}`]),
    `  evidence: ${evidence}`,
  ].join('\n')
}

export const txnLocate: CommandRun = async invocation => {
  const { args, out } = invocation
  const text = args.required('ADDRESS')
  const [address = text, given] = splitHostPort(text, 'anyPort')
  if (parseAddress(address) === null)
    throw new UsageError(`"${address}" is not an IP address`, 'write it as 10.77.5.2 or 10.77.5.2:7379')
  const port = given === undefined ? STORE_PORT : parsePort(given)
  const store = await leaderApi(invocation)
  const { refusal } = await store.introduce([{ cluster: 0n, name: '', address, port }])
  if (refusal !== '') throw new StoreRefusal(refusal)
  out.report({ address, port }, `found at ${address} port ${port}`)
}

export const DECISIONS = ['commit', 'abort']

export const txnResolve: CommandRun = async invocation => {
  const { args, out } = invocation
  const decision = args.required('DECISION')
  if (!DECISIONS.includes(decision))
    throw new UsageError(`"${decision}" is not a decision`, 'write commit or abort')
  const store = await leaderApi(invocation)
  const open = (await store.openTxns()).filter(({ stage }) => stage === OpenStage.IN_DOUBT)
  const txn = findByIdPrefix(open, idOf, args.required('ID'), `txn list ${args.required('NODE')} --in-doubt`)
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

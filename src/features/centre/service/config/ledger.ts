/** The configuration and its history in the store. Each change is one transaction, which writes only the entries that differ. */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { AuditAsker } from '../../../../stack/transport/audit.ts'
import type { ConfigDocument } from './document.ts'
import { readRecords, recordText } from './records.ts'
import { type TreeEdit, valueAt, withEdits } from './tree.ts'

const PREFIX = 'centre/config/'
/** The history keeps this many changes, as long as they have no more than this many bytes. */
const [HISTORY_MAX, HISTORY_BYTES_MAX] = [500, 16 * 1024 * 1024]

/** A change as it was asked for, with nothing left open. */
export interface ConfigChange {
  /** The command, without values: `set all`. */
  readonly summary: string
  /** The asker's reason. */
  readonly message?: string | undefined
  readonly edits: readonly TreeEdit[]
  /** Names of the nodes that restart. */
  readonly restart?: readonly string[]
  /** Number of the change that this one rolls back. */
  readonly undoes?: number
}

export interface PastChange extends ConfigChange {
  /** Counts from 1. */
  readonly number: number
  readonly atMs: number
  readonly asker: AuditAsker
  /** Number of the nodes that it reached. */
  readonly reached: number
  /** With the change and its asker, these give the hash that the approver signed. */
  readonly approval?: {
    readonly approver: AuditAsker
    readonly id: string
    readonly lines: readonly string[]
    readonly proposedMs: number
  }
}

export interface ConfigLedger {
  readonly config: ConfigDocument
  /** For each node, the number of the last change that restarted it. */
  readonly restarts: Readonly<Record<string, number>>
  /** The oldest first. */
  readonly history: readonly { readonly change: PastChange; readonly bytes: number }[]
}

const historyKey = (number: number): string => `${PREFIX}history/${String(number).padStart(12, '0')}`

export const lastNumber = ({ history }: ConfigLedger): number => history.at(-1)?.change.number ?? 0

export const applyDocumentEdits = (config: ConfigDocument, edits: readonly TreeEdit[]): ConfigDocument =>
  (withEdits(config, edits) ?? {}) as ConfigDocument

/** @throws StackError `ERR_DAMAGED` */
export async function readLedger(store: StoreClient): Promise<ConfigLedger> {
  const records = [...(await readRecords<unknown>(store, PREFIX))].map(([key, after]) => ({
    path: key.split('/'),
    after,
  }))
  const {
    restarts = {},
    history = {},
    ...config
  } = (withEdits(undefined, records) ?? {}) as ConfigDocument & {
    restarts?: Record<string, number>
    history?: Record<string, PastChange>
  }
  const changes = Object.values(history).sort((a, b) => a.number - b.number)
  return {
    config,
    restarts,
    history: changes.map(change => ({ change, bytes: JSON.stringify(change).length })),
  }
}

/**
 * @param proposalKey - removed in the same transaction
 * @throws StackError `ERR_CONFLICT` if the store has a change that `ledger` lacks; an error of the store
 */
export async function writeChange(
  store: StoreClient,
  ledger: ConfigLedger,
  change: PastChange,
  proposalKey?: string,
): Promise<ConfigLedger> {
  const config = applyDocumentEdits(ledger.config, change.edits)
  const restarted = (change.restart ?? []).map(name => [name, change.number])
  const restarts =
    restarted.length === 0 ? ledger.restarts : { ...ledger.restarts, ...Object.fromEntries(restarted) }
  const text = recordText(change)
  const history = [...ledger.history, { change, bytes: text.length }]
  const txn = store.begin()
  // An earlier transaction may have been committed although its answer was lost.
  if ((await txn.get(historyKey(change.number))) !== null)
    throw new StackError('ERR_CONFLICT', 'the store has a later change than this centre knew', {
      hint: 'look at "putnext config history", and run the command again',
    })
  txn.put(historyKey(change.number), text)
  let bytes = history.reduce((sum, one) => sum + one.bytes, 0)
  while (history.length > HISTORY_MAX || bytes > HISTORY_BYTES_MAX) {
    const oldest = history.shift()!
    bytes -= oldest.bytes
    txn.remove(historyKey(oldest.change.number))
  }
  for (const key of new Set(change.edits.map(({ path }) => path.slice(0, 2).join('/')))) {
    const entry = valueAt(config, key.split('/'))
    if (entry === undefined) txn.remove(PREFIX + key)
    else txn.put(PREFIX + key, recordText(entry))
  }
  if (restarted.length > 0) txn.put(`${PREFIX}restarts`, recordText(restarts))
  if (proposalKey !== undefined) txn.remove(proposalKey)
  await txn.commit()
  return { config, restarts, history }
}

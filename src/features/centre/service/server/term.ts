/** A centre for as long as it holds the lease. */

import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { CentreOutcome, type CentreReply, type PackageOffset } from '../protocol/centre-types.ts'
import type { NodeOverview } from '../protocol/overview.ts'
import { doneReply } from '../protocol/replies.ts'
import type { UpgradeSummary } from '../upgrade/answers.ts'
import { Assignments } from './assignments.ts'
import { type BuiltinCommands, builtinCommands } from './builtin-commands.ts'
import { Downloads } from './downloads.ts'
import { type MachinesContext, NodeMachines } from './machine-commands.ts'
import { NodeRecords } from './node-records.ts'
import { NodeTable, type TableCounters } from './node-table.ts'
import { type CentreParts, openParts } from './open-parts.ts'
import type { CentreCommand, CentreContext } from './parts.ts'

export interface TermLimits {
  readonly maxNodes: number
  readonly downloads: number
}

export interface TermCounters extends TableCounters {
  'package-bytes': number
}

export type TermContext = MachinesContext &
  Pick<CentreContext, 'findMistakes' | 'restartKeysOf' | 'restartedServicesOf' | 'keys' | 'outside'>

export class CentreTerm {
  readonly table: NodeTable
  readonly records: NodeRecords
  /** Id of the store. It cannot change within a term, whose lease ends with its store. */
  storeId = 0n
  private readonly context: TermContext
  private readonly store: StoreClient
  private readonly counters: TermCounters
  private readonly downloads: Downloads
  private readonly ended = new AbortController()
  private commands = new Map<string, CentreCommand>()
  private parts!: CentreParts
  private builtin!: BuiltinCommands

  /** @param store - refuses writes once the lease has ended */
  constructor(context: TermContext, store: StoreClient, limits: TermLimits, counters: TermCounters) {
    const { runtime } = context.host
    this.context = context
    this.store = store
    this.counters = counters
    this.records = new NodeRecords(store, runtime)
    this.table = new NodeTable(runtime, this.records, limits.maxNodes, counters)
    this.downloads = new Downloads(runtime, limits.downloads, limits.maxNodes)
  }

  get signal(): AbortSignal {
    return this.ended.signal
  }

  async open(): Promise<void> {
    const { table, records, store, signal, context } = this
    this.storeId = (await store.api.status()).cluster
    for (const node of await records.load()) table.nodes.set(node.name, node)
    signal.throwIfAborted()
    const machines = new NodeMachines(context, { nodes: table.nodes, signal }, () => this.parts.config)
    const parts = await openParts({
      features: context.features,
      host: context.host,
      store,
      signal,
      nodes: table.nodes,
      onNode: listener =>
        table.onNode(node => {
          try {
            listener(node)
          } catch (error) {
            context.warn('centre.failed', `the report of ${node.name}: ${(error as Error).stack ?? error}`)
          }
        }),
      reassign: names => table.reassign(names),
      watchClosely: names => table.watchClosely(names),
      assignmentOf: node => table.assignments.forNode(node).assignment,
      findMistakes: context.findMistakes,
      restartKeysOf: context.restartKeysOf,
      restartedServicesOf: context.restartedServicesOf,
      keys: context.keys,
      outside: context.outside,
      power: (name, action) => machines.power(name, action),
    })
    signal.throwIfAborted()
    this.parts = parts
    table.assignments = new Assignments(parts)
    this.builtin = builtinCommands({
      name: context.name,
      runtime: context.host.runtime,
      store,
      table,
      records,
      parts,
    })
    const own = this.builtin.commands
    this.commands = new Map(
      Object.entries({ ...parts.config.commands, ...parts.upgrade.commands, ...machines.commands, ...own }),
    )
  }

  /** The reply to a node that follows another store's centres. @param isNew - it has followed none yet */
  async wrongStoreReply(isNew: boolean): Promise<CentreReply> {
    const predecessors = isNew ? [] : ((await this.store.api.predecessors?.()) ?? [])
    return {
      outcome: CentreOutcome.OTHER_STORE,
      store: { id: this.storeId, predecessors, isBlank: this.parts.config.isBlank },
    }
  }

  /** All nodes, and the upgrade that runs or else the last one. */
  fleet(): { readonly nodes: readonly NodeOverview[]; readonly upgrade: UpgradeSummary | null } {
    return {
      nodes: this.builtin.overviews(this.table.nodes.values()),
      upgrade: this.parts.upgrade.runner.summary,
    }
  }

  /** @throws StackError `ERR_NOT_SUPPORTED` */
  command(name: string): CentreCommand {
    const command = this.commands.get(name)
    if (command !== undefined) return command
    throw new StackError('ERR_NOT_SUPPORTED', `the centre has no command ${JSON.stringify(name)}`, {
      hint: 'it may run an older version of Putnext than this command',
    })
  }

  async fetch({ digest, offset, bytes }: PackageOffset, call: RpcContext): Promise<CentreReply> {
    const key = `${call.peer} ${digest}`
    if (offset === 0 && this.downloads.isFull)
      throw new StackError('ERR_BUSY', 'too many downloads are waiting')
    call.stepAside()
    if (!(await this.downloads.admit(key))) return { outcome: CentreOutcome.QUEUED }
    try {
      const chunk = await this.parts.upgrade.readChunk(digest, offset)
      this.counters['package-bytes'] += chunk.length
      if (chunk.length === 0 || offset + chunk.length >= bytes) this.downloads.end(key)
      return doneReply(chunk)
    } catch (error) {
      this.downloads.end(key)
      throw error
    }
  }

  end(): void {
    this.ended.abort(new StackError('ERR_CONN_ABORTED', 'this centre is no longer the active one'))
    this.table.close()
    this.records.close()
    this.downloads.close()
  }
}

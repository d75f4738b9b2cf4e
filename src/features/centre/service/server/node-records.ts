/** The records of known nodes in the store, from which the next centre knows what each node runs. */

import { SerialTask } from '../../../../distributed/base/serial-task.ts'
import { doIf, put, remove } from '../../../../distributed/cluster/steps.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { Operation } from '../../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import type { KnownNode } from './parts.ts'

const NODES = 'centre/nodes/'
/** A node's own file changes rarely, so it has a separate key. */
const FILES = 'centre/node-files/'
const FORMAT = 1
/** Time for which changes are collected, and the pause after a failed write, in ms. */
const BATCH_DELAY_MS = 100
const RETRY_MS = 1_000
/** Size at which a batch is full, in bytes. */
const BATCH_BYTES = 128 * 1024

const encode = (record: object): Buffer => Buffer.from(JSON.stringify({ format: FORMAT, ...record }))

/** The part of a node that is worth a write. The numbers of calls and errors change all the time. */
const stateOf = ({ groups, report }: KnownNode): string =>
  JSON.stringify([groups, { ...report, health: report.health.problems }])

const isUnchanged = (before: KnownNode, node: KnownNode): boolean =>
  before.isPresent === node.isPresent &&
  before.report.seen === node.report.seen &&
  stateOf(before) === stateOf(node)

export class NodeRecords {
  private readonly store: StoreClient
  /** Nodes whose records are out of date; null for a node that is to be removed. */
  private readonly unwritten = new Map<string, KnownNode | null>()
  private readonly unwrittenFiles = new Set<string>()
  private readonly writer: SerialTask
  private writing: Promise<void> = Promise.resolve()
  private isScheduled = false
  /** The reason why the last write failed; null if it succeeded. */
  failure: string | null = null

  constructor(store: StoreClient, runtime: Runtime) {
    this.store = store
    this.writer = new SerialTask(runtime, async () => {
      this.isScheduled = false
      await this.flush().catch(() => this.schedule(RETRY_MS))
    })
  }

  /** @throws StackError `ERR_NOT_SUPPORTED` for a record of a later format */
  async load(): Promise<KnownNode[]> {
    const files = await this.read<Pick<KnownNode, 'own'>>(FILES)
    return [...(await this.read<KnownNode>(NODES))].map(([name, { groups, report, reportedMs }]) => ({
      name,
      groups,
      report,
      reportedMs,
      own: files.get(name)?.own ?? {},
      isPresent: false,
    }))
  }

  private async read<T>(prefix: string): Promise<Map<string, T>> {
    const records = new Map<string, T>()
    for (const { key, value } of (await this.store.list(prefix)).values) {
      const record = parseNodeRecord(value)
      if (record?.format !== FORMAT)
        throw new StackError('ERR_NOT_SUPPORTED', `the key ${key} has an unknown format`, {
          hint: 'run the version of Putnext that wrote it, or remove the key',
        })
      records.set(key.slice(prefix.length), record as T)
    }
    return records
  }

  /** Schedules a write if the node's state has changed. */
  update(before: KnownNode | undefined, node: KnownNode): void {
    if (before?.own !== node.own) this.unwrittenFiles.add(node.name)
    else if (!this.unwritten.has(node.name) && isUnchanged(before, node)) return
    this.unwritten.set(node.name, node)
    this.schedule(BATCH_DELAY_MS)
  }

  forget(name: string): void {
    this.unwritten.set(name, null)
    this.schedule(BATCH_DELAY_MS)
  }

  private schedule(ms: number): void {
    if (!this.isScheduled) this.writer.schedule(ms)
    this.isScheduled = true
  }

  /** Resolves once all changes so far are durable. */
  flush(): Promise<void> {
    const done = this.writing.then(() => this.write())
    this.writing = done.then(
      () => {
        this.failure = null
      },
      (error: Error) => {
        this.failure = error.message
      },
    )
    return done
  }

  private async write(): Promise<void> {
    // Later changes go to the end of the map, so the loop ends.
    for (let left = this.unwritten.size; left > 0;) {
      const batch = new Map<string, KnownNode | null>()
      const operations: Operation[] = []
      let bytes = 0
      for (const [name, node] of this.unwritten) {
        batch.set(name, node)
        this.unwritten.delete(name)
        bytes += this.operationsFor(name, node, operations)
        if (--left === 0 || bytes >= BATCH_BYTES) break
      }
      try {
        await doIf(this.store, [], operations)
      } catch (error) {
        for (const [name, node] of batch) {
          if (!this.unwritten.has(name)) this.unwritten.set(name, node)
          this.unwrittenFiles.add(name)
        }
        throw error
      }
    }
  }

  /** @returns the bytes that it added to `operations` */
  private operationsFor(name: string, node: KnownNode | null, operations: Operation[]): number {
    const hasNewFile = this.unwrittenFiles.delete(name)
    if (node === null) {
      operations.push(remove(NODES + name), remove(FILES + name))
      return NODES.length + FILES.length
    }
    const { groups, report, reportedMs, own } = node
    const state = encode({ groups, report, reportedMs })
    const file = hasNewFile ? encode({ own }) : null
    operations.push(put(NODES + name, state), ...(file === null ? [] : [put(FILES + name, file)]))
    return state.length + (file?.length ?? 0)
  }

  close(): void {
    this.writer.end()
  }
}

function parseNodeRecord(value: Uint8Array): { readonly format?: unknown } | null {
  try {
    return JSON.parse(Buffer.from(value).toString())
  } catch {
    return null
  }
}

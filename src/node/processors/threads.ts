/** The first processor's side of the others: it starts their threads, keeps their links and tables, and ends them. */

import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { deserializeError } from '../../stack/base/serialized-error.ts'
import { distFile } from '../../stack/host/package-path.ts'
import { makeMailMemory } from '../../stack/inet/share/mail.ts'
import { deliverBeforeExit } from '../../stack/socket/program-hold.ts'
import type { EventLog } from '../base/event-log.ts'
import type { NodeGuard } from '../guard/node-guard.ts'
import type { NodeLink } from '../links/link.ts'
import type { NodeLoop } from '../loop/loop.ts'
import type { Network } from '../network/network.ts'
import type { CloseReport } from '../status/node-status.ts'
import { ProcessorGroup } from '../tasks/group.ts'
import { makeNumberTable } from '../tasks/shared-numbers.ts'
import { SharedState } from '../tasks/shared-state.ts'
import type { ProcessorTask } from '../tasks/tasks.ts'
import type { ProgramNode } from './program-tasks.ts'
import { coordinatePrograms } from './programs.ts'
import { openQueues, secondaryLinkConfig } from './queues.ts'
import {
  ADD_LINK,
  CLOSE_SERVICES,
  COPY_TABLES,
  DELIVER,
  END,
  GUARD,
  JOIN_GROUPS,
  LOG,
  REMOVE_LINK,
  type ReplicatedTable,
  replicate,
  SHARE,
  START,
  THROW,
  UNTIL_DRAINED,
} from './stack-tasks.ts'

/** Time in ms that a closing node waits for a processor that has stopped answering. */
const HANG_TIMEOUT_MS = 10_000

/** Longest wait for the others to close their queues of a device, in ms. */
const REMOVAL_MS = 1_000

/** Code in place of a path: a thread inherits `--input-type`, with which Node refuses to run a file. */
const entryCode = (): string =>
  `import(${JSON.stringify(pathToFileURL(distFile('node/processors/thread.js')))})`

interface FirstNode extends ProgramNode {
  readonly loop: NodeLoop
  readonly events: EventLog
  readonly network: Network
  close(): Promise<CloseReport>
}

export class ProcessorThreads {
  readonly group: ProcessorGroup
  private readonly node: FirstNode
  private readonly workers: Worker[] = []
  private tables: ReplicatedTable | null = null
  /** Settles when the others have done all that they were sent. */
  private sent: Promise<unknown> = Promise.resolve()
  private state: 'starting' | 'running' | 'ending' = 'starting'
  private failure: unknown = null
  private isGuarded = false
  private allowExit: () => void = () => {}

  constructor(node: FirstNode, count: number) {
    this.node = node
    this.group = new ProcessorGroup(count, 0)
    this.group.shared = new SharedState(makeNumberTable(), 0)
  }

  /** Call it before the node has links. @throws StackError as the start of a node does */
  async start(directory: string): Promise<void> {
    const { node, group } = this
    const mail = makeMailMemory(group.count)
    const { tables, poll } = await node.network.share!(mail, 0)
    node.loop.pollers.add(poll)
    this.tables = replicate(
      tables,
      () => tables.owned(),
      owned => this.send(group.callOthers(COPY_TABLES, owned)),
    )
    group.handle(LOG, ({ level, name, text }, from) =>
      node.events.add(level, name, `thread ${from}: ${text}`),
    )
    group.handle(THROW, ({ error, isRejection }) => {
      if (isRejection) void Promise.reject(deserializeError(error))
      else
        setImmediate(() => {
          throw deserializeError(error)
        })
    })
    group.handle(JOIN_GROUPS, (members, from) => tables.joinFor(from, members))
    for (let index = 1; index < group.count; index++) this.spawn(index)
    await group
      .callOthers(SHARE, group.shared.numbers)
      .then(() => group.callOthers(START, { config: node.config, directory, mail }))
      .catch(error => {
        throw this.failure ?? error
      })
    await coordinatePrograms(node)
  }

  private spawn(index: number): void {
    const workerData = { index, count: this.group.count }
    const worker = new Worker(entryCode(), {
      eval: true,
      workerData,
      name: `thread ${index}`,
    })
    const channel = this.group.connect(index, worker)
    this.workers.push(worker)
    worker.on('error', error => {
      this.failure ??= error
    })
    worker.on('exit', code => {
      channel.end()
      if (this.state !== 'running') return
      const reason = this.failure === null ? `code ${code}` : String(this.failure)
      this.node.events.add('error', 'processor.ended', `thread ${index} has ended with ${reason}`)
      // No thread reads its ring, so the node cannot go on, even if the process does.
      void this.node.close()
      throw this.failure ?? new Error(`thread ${index} of ${this.node.config.name} has ended with ${reason}`)
    })
  }

  /** Waits until the others have the links, addresses and routes. @throws StackError if one could not take them */
  async ready(): Promise<void> {
    this.tables?.update()
    await this.sent
    if (this.failure !== null) throw this.failure
    this.state = 'running'
    this.allowExit = this.delayExit()
  }

  private send(call: Promise<unknown>): void {
    const done = call.catch((error: Error) => {
      if (this.state === 'starting') this.failure ??= error
      else if (this.state === 'running') this.node.events.add('error', 'processor.failed', error.message)
    })
    this.sent = Promise.all([this.sent, done]).then(() => {})
  }

  /** Gives each processor a queue of a link that the first has opened. @throws StackError */
  addLink(open: NodeLink): void {
    const { group } = this
    const link = secondaryLinkConfig(open)
    if (link.driver === 'wire') return this.send(group.callOthers(ADD_LINK, { link }))
    for (const [i, descriptor] of openQueues(this.node.loop.shim, open, group.count - 1).entries())
      this.send(group.call(i + 1, ADD_LINK, { link, descriptor }))
  }

  /** Blocks until the others have closed their queues, so that the caller can make the device again. */
  removeLink(name: string): void {
    // Their copies of its addresses and routes go with it, and the same ones may be back before the next update.
    this.tables?.forget()
    const until = performance.now() + REMOVAL_MS
    const all = this.workers.map((_, i) => {
      const closed = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
      this.send(this.group.call(i + 1, REMOVE_LINK, { name, closed }))
      return closed
    })
    for (const closed of all) Atomics.wait(closed, 0, 0, Math.max(0, until - performance.now()))
  }

  /** Has the others keep their connections in the guard's table, as soon as there is one. */
  shareGuard(guard: NodeGuard): void {
    const { group } = this
    if (this.isGuarded || !guard.isActive) return
    this.isGuarded = true
    for (let index = 1; index < group.count; index++) this.send(group.call(index, GUARD, guard.openMemory()))
  }

  /** Keeps the process alive while a program or a connection of another processor would, if it were on the first. */
  private delayExit(): () => void {
    let haveRunOut = false
    return deliverBeforeExit(() => {
      const waits = !haveRunOut
      haveRunOut = false
      if (waits)
        void this.group
          .callOthers(UNTIL_DRAINED, undefined)
          .catch(() => {})
          .then(() => (haveRunOut = true))
      return waits
    })
  }

  /** Call it before the first closes its services: the others' have started last, and may need them. */
  async closeServices(): Promise<void> {
    await this.endingStep(CLOSE_SERVICES, undefined)
  }

  /** Waits for the data of the others' closed connections. None may end before: each passes packets to the next. */
  async deliver(): Promise<void> {
    await this.endingStep(DELIVER, undefined)
  }

  /** Ends the others. The first must still run: they need it to find neighbours. @returns those that report */
  async close(delivers: boolean): Promise<CloseReport[]> {
    const reports = await this.endingStep(END, delivers)
    await Promise.all(this.workers.map(worker => worker.terminate()))
    this.group.shared.close()
    return reports.filter(report => report !== null)
  }

  /** @returns null for a processor that has ended, or was stopped */
  private endingStep<Argument, Result>(
    task: ProcessorTask<Argument, Result>,
    argument: Argument,
  ): Promise<(Result | null)[]> {
    this.state = 'ending'
    this.allowExit()
    return Promise.all(
      this.workers.map(async (worker, i) => {
        const watch = this.stopWhenHung(worker, i + 1)
        const result = await this.group.call(i + 1, task, argument).catch(() => null)
        clearInterval(watch)
        return result
      }),
    )
  }

  /** A thread that still delivers data turns its event loop, and one that hangs in a program does not. */
  private stopWhenHung(worker: Worker, index: number): NodeJS.Timeout {
    const { events } = this.node
    let before = -1
    return setInterval(() => {
      const { idle } = worker.performance.eventLoopUtilization()
      if (idle === before) {
        events.add('error', 'processor.failed', `thread ${index} does not answer, and is stopped`)
        void worker.terminate()
      }
      before = idle
    }, HANG_TIMEOUT_MS / 2)
  }
}

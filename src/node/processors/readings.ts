/**
 * The reports of each processor about itself, and how the first collects them. The metric `putnext_arena_blocks_peak`
 * is a sum. `/status` lists up to 256 connections per thread. The `settings` of a user's module come from its first
 * instance. A thread that does not answer is a deviation in the verdict.
 */
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { failedModulesOf } from '../plumbing/failed-modules.ts'
import { describePlumbing } from '../plumbing/plumbing.ts'
import { stackFamilies } from '../status/node-metrics.ts'
import { stackStatus } from '../status/node-status.ts'
import { listeningPorts } from '../status/port-access.ts'
import { processorTask } from '../tasks/tasks.ts'
import type { ProcessorStreams } from './merge.ts'
import { asJson, countersOf, endsWithin, isCommon, type NodeShare } from './node-share.ts'

/** Longest wait for a processor's report, in ms. */
const REPORT_MS = 1_000

const READERS = {
  status: ({ node }: NodeShare) => ({
    ...stackStatus(node),
    busySeconds: Math.round(performance.eventLoopUtilization().active) / 1_000,
  }),
  streams: ({ node: { runtime } }: NodeShare): ProcessorStreams => ({
    views: asJson(describePlumbing(runtime)),
    common: [...runtime.streams].filter(isCommon).map(({ name }) => name),
  }),
  failures: ({ node }: NodeShare) => failedModulesOf(node.runtime),
  verdict: ({ node }: NodeShare) => node.runtime.deviations.read(),
  counters: countersOf,
  metrics: (share: NodeShare) => stackFamilies(share.node.runtime, countersOf(share)),
  copies: ({ node }: NodeShare) => node.runtime.arena.copies,
  payload: ({ node }: NodeShare) => node.runtime.payload,
  ports: ({ node }: NodeShare) => listeningPorts(node.runtime),
}

export type ReadingTopic = keyof typeof READERS
export type ProcessorReadings = { readonly [Topic in ReadingTopic]: ReturnType<(typeof READERS)[Topic]> }

interface ReadingRequest {
  readonly topics: readonly ReadingTopic[]
  /** For a caller that blocks: the report also goes to `port`, and `done[0]` becomes 1. */
  readonly blocked?: { readonly port: MessagePort; readonly done: Int32Array }
}

const READ = processorTask<ReadingRequest, Partial<ProcessorReadings>>('view.read')

export const readOwn = <Topic extends ReadingTopic>(
  share: NodeShare,
  topic: Topic,
): ProcessorReadings[Topic] => READERS[topic](share) as ProcessorReadings[Topic]

export function serveReadings(share: NodeShare): void {
  share.processors.handle(READ, ({ topics, blocked }) => {
    try {
      const readings = Object.fromEntries(topics.map(topic => [topic, readOwn(share, topic)]))
      blocked?.port.postMessage(readings)
      return readings
    } finally {
      if (blocked !== undefined) {
        Atomics.store(blocked.done, 0, 1)
        Atomics.notify(blocked.done, 0)
        blocked.port.close()
      }
    }
  })
}

/** The first processor's knowledge of another. */
interface ProcessorState {
  readonly index: number
  readonly last: Partial<ProcessorReadings>
  /** It has not answered in time, and is not asked again until it has. So a busy one holds up the first only once. */
  isLate: boolean
}

export class OtherReadings {
  readonly others: readonly ProcessorState[]
  private readonly share: NodeShare
  /** The topics that {@link during} has just collected. */
  private fresh: readonly ReadingTopic[] = []
  private isClosed = false

  constructor(share: NodeShare) {
    this.share = share
    this.others = Array.from({ length: share.processors.count - 1 }, (_, at) => ({
      index: at + 1,
      last: {},
      isLate: false,
    }))
  }

  /** Collects reports while this processor goes on working, and runs `read`, in which {@link get} does not block. */
  async during<Result>(topics: readonly ReadingTopic[], read: () => Result): Promise<Result> {
    await Promise.all(
      this.responsive.map(async other => {
        if (!(await endsWithin(REPORT_MS, this.request(other, { topics })))) other.isLate = true
      }),
    )
    this.fresh = topics
    try {
      return read()
    } finally {
      this.fresh = []
    }
  }

  /** The reports of the other processors. Outside {@link during}, this thread sleeps until they have answered. */
  get<Topic extends ReadingTopic>(topic: Topic): (ProcessorReadings[Topic] | undefined)[] {
    if (!this.fresh.includes(topic)) this.block(topic)
    return this.others.map(({ last }) => last[topic])
  }

  /** From now on the last reports stand for the other processors. */
  close(): void {
    this.isClosed = true
  }

  private get responsive(): ProcessorState[] {
    return this.isClosed ? [] : this.others.filter(({ isLate }) => !isLate)
  }

  private block(topic: ReadingTopic): void {
    const until = performance.now() + REPORT_MS
    const requests = this.responsive.map(other => {
      const { port1, port2: port } = new MessageChannel()
      const done = new Int32Array(new SharedArrayBuffer(4))
      void this.request(other, { topics: [topic], blocked: { port, done } })
      return { other, done, port: port1 }
    })
    for (const { other, done, port } of requests) {
      other.isLate = Atomics.wait(done, 0, 0, Math.max(0, until - performance.now())) === 'timed-out'
      Object.assign(other.last, receiveMessageOnPort(port)?.message)
      port.close()
    }
  }

  private async request(other: ProcessorState, request: ReadingRequest): Promise<void> {
    const { processors, node } = this.share
    try {
      Object.assign(
        other.last,
        await processors.call(other.index, READ, request, request.blocked ? [request.blocked.port] : []),
      )
      other.isLate = false
    } catch (error) {
      other.isLate = (error as { code?: string }).code === 'ERR_STREAM_CLOSED'
      if (!other.isLate)
        node.events.add('error', 'processor.no-report', `thread ${other.index}: ${(error as Error).message}`)
    }
  }
}

/**
 * A node with several processors as one: the first processor reads and changes all of them through this.
 *
 * With `trust`, all threads use the first thread's certificate, revocations and access rules. Each thread verifies a
 * module's signature, but the audit log gets one entry. At shutdown, the first thread's services close last, so that
 * the others can still reach a store there.
 */

import type { ConnectionFilter } from '../../stack/base/address/connection-filter.ts'
import { sumCounters } from '../../stack/base/counters.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { PayloadCounts } from '../../stack/base/payload.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { unreadVerdict } from '../../stack/base/verdict-rules.ts'
import { uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import type { FilterTally } from '../../stack/inet/filter/filter.ts'
import type { FilterTraceLine } from '../../stack/inet/filter/traces.ts'
import type { CaptureSink } from '../../stack/module/capture/capture-options.ts'
import type { StreamUse } from '../../stack/module/impair/use-meters.ts'
import type { CopyCounts } from '../../stack/streams/mblk/copy.ts'
import { type FailedModule, type FailureChoice, withFailures } from '../base/failed-module.ts'
import type { NodeConfig } from '../config/config.ts'
import type { StallRequest } from '../loop/node-stalls.ts'
import type { Reloaded } from '../modules/reload.ts'
import type { PartCounters } from '../network/network.ts'
import type { CapturePoint } from '../plumbing/capture-point.ts'
import { mergeFailures } from '../plumbing/failed-modules.ts'
import { findFilter } from '../plumbing/find-filter.ts'
import { type Injected, injectPackets } from '../plumbing/inject.ts'
import { findStream, type StreamView } from '../plumbing/plumbing.ts'
import type {
  CaptureRequest,
  FilterRequest,
  FilterTraceRequest,
  InjectRequest,
  PlumbingRequest,
} from '../plumbing/requests.ts'
import type { StreamChange } from '../plumbing/stream-change.ts'
import type { MetricFamily } from '../status/metrics.ts'
import type { NodeStatus, ProcessorStatus } from '../status/node-status.ts'
import type { PortAccess } from '../status/port-access.ts'
import type { ProcessorTask } from '../tasks/tasks.ts'
import type { TapOptions } from '../watch/event-tap.ts'
import type { LinkUseRequest } from '../watch/link-use.ts'
import { type ChangeResults, withTimeout } from './changes.ts'
import { mergeNetworks, mergeParts, mergeStream, mergeStreams } from './merge.ts'
import { MergedWatch, serveWatches } from './merged-watch.ts'
import type { NodeShare } from './node-share.ts'
import { OtherReadings, type ProcessorReadings, type ReadingTopic, readOwn } from './readings.ts'
import {
  FILTER_TALLY,
  INJECT,
  LINK_NAMES,
  LINK_USE,
  RESET_TCP,
  SETTINGS,
  STALLS,
  serveView,
  streamNamed,
  TRACE_LINE,
  TRACE_STOP,
} from './view-tasks.ts'

/** Called on each processor before it opens a link. @returns null on all but the first */
export function joinProcessors(share: NodeShare): WholeNode | null {
  if (share.processors.index === 0) return new WholeNode(share)
  serveView(share)
  serveWatches(share)
  return null
}

export class WholeNode {
  private readonly share: NodeShare
  private readonly readings: OtherReadings
  private readonly view: ReturnType<typeof serveView>
  private readonly traces = new Map<number, (line: FilterTraceLine) => void>()
  private nextId = 1

  constructor(share: NodeShare) {
    this.share = share
    this.readings = new OtherReadings(share)
    this.view = serveView(share)
    share.processors.handle(TRACE_LINE, ({ id, line }) => this.traces.get(id)?.(line))
  }

  /** Runs `read` when the others have reported on these topics. Without this, a method that reads blocks for them. */
  during<Result>(topics: readonly ReadingTopic[], read: () => Result): Promise<Result> {
    return this.readings.during(topics, read)
  }

  status(): Pick<NodeStatus, 'arena' | 'network' | 'processors' | 'failedModules' | 'verdict' | 'listening'> {
    const all = [readOwn(this.share, 'status'), ...this.readings.get('status')]
    const known = all.filter(one => one !== undefined)
    return {
      arena: sumCounters(known.map(({ arena }) => arena)),
      network: mergeNetworks(known.map(({ network }) => network)),
      ...withFailures(mergeFailures(known.map(({ failedModules = [] }) => failedModules))),
      verdict: this.mergeVerdicts(known.map(({ verdict = {} }) => verdict)),
      listening: known.flatMap(({ listening = [] }) => listening),
      processors: all.map((one, index) => ({
        index,
        ...processorWork(one),
        answers: this.readings.others[index - 1]?.isLate !== true,
      })),
    }
  }

  plumbing(): StreamView[] {
    return mergeStreams([readOwn(this.share, 'streams'), ...this.readings.get('streams')])
  }

  failedModules(): FailedModule[] {
    return mergeFailures(this.readAll('failures'))
  }

  verdict(): Verdict {
    return this.mergeVerdicts(this.readAll('verdict'))
  }

  private mergeVerdicts(verdicts: readonly Partial<Verdict>[]): Verdict {
    const unresponsive = this.readings.others.filter(({ isLate }) => isLate)
    return uniteVerdicts([...verdicts, ...unresponsive.map(() => unreadVerdict(Date.now()))])
  }

  async dismissFailures({ stream, module }: FailureChoice): Promise<FailedModule[]> {
    return mergeFailures((await this.view.dismiss({ stream, module })).map(({ result }) => result))
  }

  counters(): PartCounters {
    return mergeParts(this.readAll('counters'))
  }

  copies(): CopyCounts {
    return mergeParts(this.readAll('copies'))
  }

  payload(): PayloadCounts {
    return sumCounters(this.readAll('payload'))
  }

  metrics(): MetricFamily[][] {
    return this.readAll('metrics')
  }

  async ports(): Promise<PortAccess[]> {
    const ports = await this.during(['ports'], () => this.readAll('ports').flat())
    return [...new Map(ports.map(port => [JSON.stringify(port), port])).values()]
  }

  async changeStream(change: StreamChange): Promise<StreamView> {
    const results = this.requireFound(change.stream, await this.view.changeStream(change))
    return mergeStream(results.map(({ index, result }) => ({ index, view: result })))
  }

  /** @returns the answer of each processor that has the stream */
  async ioctl(request: Extract<PlumbingRequest, { op: 'ioctl' }>): Promise<unknown[]> {
    return this.requireFound(request.stream, await this.view.ioctl(request)).map(
      ({ result }) => result ?? null,
    )
  }

  async load(file: string, directory: string | undefined, allowsOlder: boolean): Promise<string[]> {
    return (await this.view.load({ file, directory, allowsOlder }))[0]!.result
  }

  async reload(file: string, directory: string | undefined, allowsOlder: boolean): Promise<Reloaded[]> {
    const all = (await this.view.reload({ file, directory, allowsOlder })).map(({ result }) => result)
    return all[0]!.map((first, at) => ({
      ...first,
      ...sumCounters(
        all.map(list => list[at]!).map(({ module: _, kind: __, warnings: ___, ...counts }) => counts),
      ),
    }))
  }

  /** The packets enter once, on the first processor that has the stream. */
  async inject(request: InjectRequest): Promise<Injected> {
    const { share } = this
    if (streamNamed(share, request.stream) === undefined)
      for (const { index } of this.readings.others) {
        const injected = await withTimeout(index, share.processors.call(index, INJECT, request))
        if (injected !== null) return injected
      }
    return injectPackets(share.node.runtime, request)
  }

  /** @param openSink - called once all processors record */
  async capture(
    request: CaptureRequest & { stream: string },
    openSink: () => CaptureSink,
  ): Promise<CapturePoint> {
    const { captures } = this.view
    const key = `request ${this.nextId++}`
    const sinceUs = this.share.node.runtime.clock.now()
    try {
      this.requireFound(request.stream, await this.view.capture({ key, request }))
      const capture = captures.collect(key, openSink(), sinceUs)
      capture.wake()
      return capture
    } catch (error) {
      // Ends the sources that have started.
      captures.collect(key, { startedAtUs: 0, write: () => {} }).end()
      throw error
    }
  }

  /** Begins a watch on the other processors. */
  watch(options: TapOptions): MergedWatch {
    return new MergedWatch(this.share, this.nextId++, options)
  }

  async changeFilter(request: FilterRequest): Promise<void> {
    await this.view.changeFilter(request)
  }

  filterTallies(link: string | undefined): Promise<FilterTally[]> {
    return this.callOthers(FILTER_TALLY, link)
  }

  measureLinks(request: LinkUseRequest): Promise<(StreamUse[] | null)[]> {
    return this.callOthers(LINK_USE, request)
  }

  /** @returns the number of connections that each other processor has reset */
  resetTcp(choice: ConnectionFilter): Promise<number[]> {
    return this.callOthers(RESET_TCP, choice)
  }

  async watchStalls(request: StallRequest): Promise<void> {
    await this.callOthers(STALLS, request)
  }

  /** @returns a function that ends the trace */
  async trace(request: FilterTraceRequest, report: (line: FilterTraceLine) => void): Promise<() => void> {
    const { node, processors } = this.share
    const id = this.nextId++
    const stopOwn = (await findFilter(node, request.link)).trace(request.matches, report)
    const stop = (): void => {
      stopOwn()
      this.traces.delete(id)
      processors.callOthers(TRACE_STOP, id).catch(() => {})
    }
    this.traces.set(id, report)
    await this.view.traceOthers({ ...request, id }).catch(error => {
      stop()
      throw error
    })
    return stop
  }

  /** Gives the other processors a configuration, and runs `applySettings` on them for these keys. */
  async applySettings(config: NodeConfig, keys: readonly string[]): Promise<void> {
    await this.callOthers(SETTINGS, { config, keys })
  }

  /** Waits until the others have opened the new links. @throws StackError if one could not; that link is closed on all */
  async confirmLinks(): Promise<void> {
    const { node, links } = this.share
    const names = [...links.keys()]
    const others = await this.callOthers(LINK_NAMES, undefined)
    const failed = names.filter(name => links.has(name) && others.some(open => !open.includes(name)))
    for (const name of failed) node.removeLink(name)
    if (failed.length > 0)
      throw new StackError('ERR_PLUMBING', `link ${failed.join(', ')}: not all threads could open it`, {
        hint: '"putnext node status NODE --events" says why',
      })
  }

  /** Call it while the other processors still run. */
  async close(): Promise<void> {
    this.readings.close()
    await this.view.captures.close()
  }

  private readAll<Topic extends ReadingTopic>(topic: Topic): ProcessorReadings[Topic][] {
    const others = this.readings.get(topic).filter(one => one !== undefined) as ProcessorReadings[Topic][]
    return [readOwn(this.share, topic), ...others]
  }

  /** Runs a task on the other processors, between two changes. */
  private callOthers<Argument, Result>(
    task: ProcessorTask<Argument, Result>,
    argument: Argument,
  ): Promise<Result[]> {
    const call = ({ index }: { index: number }): Promise<Result> =>
      withTimeout(index, this.share.processors.call(index, task, argument))
    return this.view.changes.inOrder(() => Promise.all(this.readings.others.map(call)))
  }

  /** @throws StackError `ERR_NOT_FOUND` if no processor had the stream */
  private requireFound<Result>(stream: string, results: ChangeResults<Result>): ChangeResults<Result> {
    if (results.length === 0) findStream(this.share.node.runtime, stream)
    return results
  }
}

interface DescribedNetwork {
  readonly interfaces?: readonly { readonly packetsIn: number; readonly packetsOut: number }[]
  readonly tcp?: { readonly connections: readonly unknown[]; readonly connectionsNotShown: number }
}

function processorWork(
  status: ProcessorReadings['status'] | undefined,
): Omit<ProcessorStatus, 'index' | 'answers'> {
  const { interfaces = [], tcp } = (status?.network ?? {}) as DescribedNetwork
  return {
    packetsIn: interfaces.reduce((sum, link) => sum + link.packetsIn, 0),
    packetsOut: interfaces.reduce((sum, link) => sum + link.packetsOut, 0),
    connections: tcp === undefined ? 0 : tcp.connections.length + tcp.connectionsNotShown,
    busySeconds: status?.busySeconds ?? 0,
  }
}

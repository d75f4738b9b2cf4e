/** Every processor reports about itself and takes part in each change, so that users see one node. */

import type { ConnectionFilter } from '../../stack/base/address/connection-filter.ts'
import { isStopper, removeFailedInstance } from '../../stack/checks/failed-instances.ts'
import type { FilterTally } from '../../stack/inet/filter/filter.ts'
import type { FilterTraceLine } from '../../stack/inet/filter/traces.ts'
import type { StreamUse } from '../../stack/module/impair/use-meters.ts'
import type { SiblingStacks } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { FailureChoice } from '../base/failed-module.ts'
import type { NodeConfig } from '../config/config.ts'
import type { StallRequest } from '../loop/node-stalls.ts'
import { captureAt } from '../plumbing/capture-point.ts'
import { dismissOn } from '../plumbing/failed-modules.ts'
import { findFilter } from '../plumbing/find-filter.ts'
import { type Injected, injectPackets } from '../plumbing/inject.ts'
import { sendIoctl } from '../plumbing/plumbing.ts'
import type {
  CaptureRequest,
  FilterRequest,
  FilterTraceRequest,
  InjectRequest,
  PlumbingRequest,
} from '../plumbing/requests.ts'
import { prepareStreamChange, type StreamChange } from '../plumbing/stream-change.ts'
import { applySettings } from '../running/apply-settings.ts'
import { processorTask } from '../tasks/tasks.ts'
import type { LinkUseRequest } from '../watch/link-use.ts'
import { TwoPhaseChanges } from './changes.ts'
import { MergedCaptures } from './merged-captures.ts'
import { asJson, isCommon, type NodeShare } from './node-share.ts'
import { serveReadings } from './readings.ts'

interface ModuleFileRequest {
  readonly file: string
  readonly directory: string | undefined
  readonly allowsOlder: boolean
}

/** An instance that threw. Labels shift when one leaves, so `among` counts the instances of its module on the stream. */
interface FailedInstance {
  readonly index: number
  readonly stream: string
  readonly module: string
  readonly label: string
  readonly among: number
  readonly reason: string
  readonly place: string | null
}

interface ConfigChange {
  readonly config: NodeConfig
  readonly keys: readonly string[]
}

export const INJECT = processorTask<InjectRequest, Injected | null>('view.inject')
export const FILTER_TALLY = processorTask<string | undefined, FilterTally>('view.filter-tally')
export const TRACE_LINE = processorTask<{ id: number; line: FilterTraceLine }>('view.trace-line')
export const TRACE_STOP = processorTask<number>('view.trace-stop')
export const SETTINGS = processorTask<ConfigChange>('view.settings')
export const LINK_NAMES = processorTask<void, string[]>('view.link-names')
export const LINK_USE = processorTask<LinkUseRequest, StreamUse[] | null>('view.link-use')
export const STALLS = processorTask<StallRequest>('view.stalls')
export const RESET_TCP = processorTask<ConnectionFilter, number>('view.reset-tcp')
const FAILED = processorTask<FailedInstance>('view.fallen')

export const streamNamed = ({ node }: NodeShare, name: string): Stream | undefined =>
  [...node.runtime.streams].find(stream => stream.name === name)

const instancesOf = (stream: Stream, module: string): ReturnType<Stream['instances']> =>
  stream.instances().filter(({ queue }) => queue.info.name === module)

/**
 * Sets up this processor's part, before it opens a link.
 * @returns the changes that the first processor can start
 */
export function serveView(share: NodeShare) {
  const { node, processors } = share
  const { runtime } = node
  const changes = new TwoPhaseChanges(share)
  const captures = new MergedCaptures(share)
  runtime.siblings = {
    index: processors.index,
    number: name => processors.shared.number(name),
    memory: (name, bytes) => processors.shared.memory(name, bytes),
    onFault: propagateFaults(share, changes),
  }
  serveReadings(share)
  processors.handle(INJECT, request =>
    streamNamed(share, request.stream) ? injectPackets(runtime, request) : null,
  )
  processors.handle(RESET_TCP, async choice =>
    (await import('../network/reset-tcp.ts')).resetTcp(node, choice),
  )
  processors.handle(LINK_NAMES, () => [...share.links.keys()])
  processors.handle(LINK_USE, async request =>
    (await import('../watch/link-use.ts')).measureLinks(runtime, request),
  )
  processors.handle(STALLS, async request =>
    (await import('../loop/node-stalls.ts')).watchStalls(node.loop, request),
  )
  processors.handle(SETTINGS, async ({ config, keys }) => {
    try {
      await applySettings(node, share, config, keys)
    } finally {
      node.config = config
    }
  })
  return { changes, captures, ...plumbingChanges(share, changes, captures), ...filterChanges(share, changes) }
}

function plumbingChanges(share: NodeShare, changes: TwoPhaseChanges, captures: MergedCaptures) {
  const { runtime } = share.node
  const read = ({ file, directory, allowsOlder }: ModuleFileRequest) =>
    share.modules.read(file, directory, allowsOlder)
  return {
    changeStream: changes.define('plumbing', async (change: StreamChange) => {
      if (streamNamed(share, change.stream) === undefined) return null
      const prepared = await prepareStreamChange(runtime, change)
      return { ...prepared, commit: async () => asJson(await prepared.commit()) }
    }),
    ioctl: changes.define(
      'ioctl',
      ({ stream, module, command, argument }: Extract<PlumbingRequest, { op: 'ioctl' }>) => {
        const found = streamNamed(share, stream)
        if (found === undefined) return null
        if (module !== undefined) found.find(module)
        return { commit: () => sendIoctl(runtime, stream, module ?? null, command, argument) }
      },
    ),
    dismiss: changes.define('dismiss', (choice: FailureChoice) => ({
      commit: () => dismissOn(runtime, choice),
    })),
    load: changes.define('load', async (request: ModuleFileRequest) => {
      const { version, load } = await read(request)
      return { version, commit: load }
    }),
    reload: changes.define('reload', async (request: ModuleFileRequest) => {
      const { version, reload, tryReload, whenIdle } = await read(request)
      // Packets pass between the two steps, so only the second can hand over the state of an instance.
      await whenIdle(tryReload)
      return { version, commit: () => whenIdle(reload) }
    }),
    capture: changes.define(
      'capture',
      ({ key, request }: { key: string; request: CaptureRequest & { stream: string } }) => {
        const stream = streamNamed(share, request.stream)
        if (stream === undefined) return null
        return { commit: () => {}, undo: captureAt(stream, request, () => captures.source(key)).end }
      },
    ),
  }
}

function filterChanges({ node, processors }: NodeShare, changes: TwoPhaseChanges) {
  const traces = new Map<number, () => void>()
  processors.handle(FILTER_TALLY, async link => (await findFilter(node, link)).tally())
  processors.handle(TRACE_STOP, id => {
    traces.get(id)?.()
    traces.delete(id)
  })
  return {
    changeFilter: changes.define('filter', async ({ commands, source, replace, link }: FilterRequest) => ({
      commit: (await findFilter(node, link)).prepare(commands, source, replace),
    })),
    traceOthers: changes.define(
      'trace',
      async ({ id, matches, link }: FilterTraceRequest & { id: number }) => {
        if (processors.index === 0) return null
        const filter = await findFilter(node, link)
        const stop = filter.trace(
          matches,
          line => void processors.call(0, TRACE_LINE, { id, line }).catch(() => {}),
        )
        return { commit: () => void traces.set(id, stop), undo: stop }
      },
    ),
  }
}

/** A module that throws on one processor is taken off on all, as it would be on a node with one. */
function propagateFaults(share: NodeShare, changes: TwoPhaseChanges): SiblingStacks['onFault'] {
  const { node, processors } = share
  const takeOffOnAll = changes.define(
    'fault',
    ({ stream: name, module, label, among, reason, place }: FailedInstance) => ({
      commit: (): boolean => {
        const stream = streamNamed(share, name)
        const same = stream === undefined ? [] : instancesOf(stream, module)
        const queue = same.length === among ? same.find(one => one.label === label)?.queue : undefined
        // A stopper has the name of the module that it stands in for.
        if (queue === undefined || isStopper(queue)) return false
        removeFailedInstance(queue, reason, place)
        return true
      },
    }),
  )
  const propagate = async (failed: FailedInstance): Promise<void> => {
    const { index, label, stream } = failed
    if ((await takeOffOnAll(failed)).some(({ result }) => result))
      node.events.add(
        'warn',
        'plumbing.taken-off',
        `${label} on ${stream} threw on thread ${index}, and was removed on all threads`,
      )
  }
  processors.handle(FAILED, propagate)
  return (read, reason = 'it threw on another thread', location = null) => {
    const { stream, info } = read
    if (!isCommon(stream)) return
    const same = instancesOf(stream, info.name)
    const label = same.find(({ queue }) => queue === read)?.label ?? info.name
    const failed = {
      index: processors.index,
      stream: stream.name,
      module: info.name,
      label,
      among: same.length,
      reason,
      place: location,
    }
    // It fails only if a processor has ended or hangs, which has its own event.
    ;(processors.index === 0 ? propagate(failed) : processors.call(0, FAILED, failed)).catch(() => {})
  }
}

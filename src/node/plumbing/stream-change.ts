/** Changes to the modules of one stream, in two steps, so that several processors make a change all or none. */

import { undoInsert } from '../../stack/checks/failed-instances.ts'
import { changeInstance, openedWith, recordOptions } from '../../stack/checks/instance.ts'
import { openSuccessor, takeOver } from '../../stack/checks/replace.ts'
import type { LinkFilter } from '../../stack/inet/filter/module.ts'
import type { AnyQueue } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { loadLazyModule } from '../modules/builtin-modules.ts'
import { drainAndCountBytes, mustNotWait, whenDrained } from '../modules/drain-wait.ts'
import { refuseBreakingChange } from './needed-modules.ts'
import {
  configureModule,
  describeStream,
  findStream,
  insertModule,
  pushModule,
  type StreamView,
} from './plumbing.ts'
import type { FaultRequest, PlumbingRequest } from './requests.ts'

/** A change after its first step, which does all that can be refused. */
export interface PreparedChange<Result> {
  commit(): Result
  /** Rolls back what the first step did. */
  undo?(): void
}

export type StreamChange =
  | Exclude<PlumbingRequest, { op: 'load' | 'reload' | 'ioctl' | 'dismiss' }>
  | { readonly op: 'faults'; readonly stream: string; readonly impair: FaultRequest['impair'] }

/** Name of the module that impairs links. */
export const IMPAIR = 'impair'

/** @throws StackError; nothing has changed then */
export async function prepareStreamChange(
  runtime: Runtime,
  change: StreamChange,
): Promise<PreparedChange<StreamView | Promise<StreamView>>> {
  if (change.op === 'push' || change.op === 'insert') await loadLazyModule(runtime.registry, change.module)
  const stream = findStream(runtime, change.stream)
  mustNotWait(stream)
  if (change.op === 'remove' || change.op === 'pop') refuseBreakingChange(describeStream(stream), change)
  const set = change.op === 'configure' ? stream.find(change.module) : null
  if (change.op === 'configure' && set?.info.name === 'filter') {
    const { LinkFilter } = await import('../../stack/inet/filter/module.ts')
    if (set.state instanceof LinkFilter) return prepareFilterChange(set, set.state, change.options)
  }
  const { finish, undo } =
    set !== null && drainAndCountBytes(set)
      ? await whenDrained(
          runtime,
          () => [set],
          drainAndCountBytes,
          () => prepareSteps(stream, change),
          'go on',
        )
      : prepareSteps(stream, change)
  const commit = (): StreamView | Promise<StreamView> =>
    finish?.()?.then(() => describeStream(stream)) ?? describeStream(stream)
  return undo === undefined ? { commit } : { commit, undo }
}

/** A new instance cannot undo this change: it would lack the rules that `putnext filter` has added. */
function prepareFilterChange(q: AnyQueue, filter: LinkFilter, options: unknown): PreparedChange<StreamView> {
  const install = filter.prepare(options)
  const commit = (): StreamView => {
    if (!q.removed) install()
    recordOptions(q, options)
    return describeStream(q.stream)
  }
  return { commit }
}

interface ChangeSteps {
  /** @returns a Promise if it has to wait */
  readonly finish?: () => Promise<void> | undefined
  readonly undo?: () => void
}

function prepareSteps(stream: Stream, change: StreamChange): ChangeSteps {
  const { runtime, name } = stream
  switch (change.op) {
    case 'push':
      return prepareAdd(stream, () =>
        pushModule(runtime, name, change.module, change.options, change.onFault),
      )
    case 'insert':
      return prepareAdd(stream, () =>
        insertModule(runtime, name, change.module, change.below, change.options, change.onFault),
      )
    case 'remove':
      return prepareRemove(stream, stream.find(change.module))
    case 'pop': {
      const [topmost] = stream.instances()
      return topmost === undefined
        ? { finish: () => void stream.pop() }
        : prepareRemove(stream, topmost.queue)
    }
    case 'configure':
      return prepareConfigure(stream, change.module, change.options)
    case 'faults': {
      const { impair } = change
      const isThere = stream.modules.includes(IMPAIR)
      if (impair === null) return isThere ? prepareRemove(stream, stream.find(IMPAIR)) : {}
      if (isThere) return prepareConfigure(stream, IMPAIR, { ...impair, reset: true })
      return prepareAdd(stream, () => pushModule(runtime, name, IMPAIR, impair))
    }
  }
}

function prepareAdd(stream: Stream, add: () => void): ChangeSteps {
  const before = stream.instances().map(({ queue }) => queue)
  add()
  const added = stream.instances().find(({ queue }) => !before.includes(queue))!
  return { undo: () => undoInsert(added.queue) }
}

const prepareRemove = (stream: Stream, q: AnyQueue): ChangeSteps => ({
  finish: () =>
    drainAndCountBytes(q)
      ? whenDrained(
          stream.runtime,
          () => [q],
          drainAndCountBytes,
          () => stream.remove(q),
          'refuse',
        )
      : void stream.remove(q),
})

/** Only a module knows its settings, so the way back is a new instance with the former options, as in a reload. */
function prepareConfigure(stream: Stream, label: string, options: unknown): ChangeSteps {
  const q = stream.find(label)
  const former = openedWith(q)
  const isDriver = q === stream.bottom
  const settings = {
    ...(isDriver ? (q.info.describe?.(q.state) as { settings?: object } | undefined)?.settings : {}),
  }
  configureModule(stream.runtime, stream.name, label, options)
  const undo = (): void => {
    changeInstance(q, { options: former })
    if (q.removed) return
    if (isDriver) q.info.configure!(q, settings)
    else takeOver(q, openSuccessor(q, q.info))
  }
  return { undo }
}

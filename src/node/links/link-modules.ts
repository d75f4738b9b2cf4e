/** Changes the modules and the neighbours of an open link. Instances that both lists have keep their state. */

import { isDeepStrictEqual } from 'node:util'
import { clearFailedInstances, isStopper, undoInsert } from '../../stack/checks/failed-instances.ts'
import { Ether } from '../../stack/inet/ether/ether.ts'
import { readNeighbours } from '../../stack/inet/ether/options.ts'
import { pushable } from '../../stack/module/outbound.ts'
import type { AnyQueue } from '../../stack/streams/module.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { LinkConfig, WireLinkConfig } from '../config/config.ts'
import { ETHER } from './link.ts'
import { splitAtEther } from './links.ts'

type Pushes = LinkConfig['modules']

export const neighboursOf = (link: LinkConfig): WireLinkConfig['neighbours'] =>
  'neighbours' in link ? link.neighbours : undefined

/** Replaces the permanent neighbours. A link without "ether", such as a lower link, has none. */
export function changeNeighbours(stream: Stream, table: WireLinkConfig['neighbours']): void {
  const ether = stream.modules.includes(ETHER) ? stream.find(ETHER).state : null
  if (ether instanceof Ether) ether.setPermanent(table === undefined ? null : readNeighbours(table))
}

const below = (read: AnyQueue): AnyQueue => read.other.next!.other

/** Modules that were pushed by hand or by `autopush` stay. @throws StackError if a new one fails; nothing changes then */
export function changeModules(stream: Stream, before: Pushes, after: Pushes): void {
  const [old, wanted] = [splitAtEther(stream, before), splitAtEther(stream, after)]
  const added: AnyQueue[] = []
  const stale: AnyQueue[] = []
  const change = (start: AnyQueue, from: Pushes, to: Pushes): void => {
    // A new instance replaces all failed ones of its name, so each of those needs its own.
    const present = instancesOf(start, from).filter(({ queue }) => !isStopper(queue))
    let above = start
    for (const push of to) {
      const at = present.findIndex(each => isDeepStrictEqual(each.push, push))
      if (at < 0) {
        stream.insert(pushable(push.module), push.options, above, push.onFault)
        above = below(above)
        added.push(above)
      } else {
        stale.push(...present.splice(0, at).map(({ queue }) => queue))
        above = present.shift()!.queue
      }
    }
    stale.push(...present.map(({ queue }) => queue))
  }
  try {
    change(stream.top, old.above, wanted.above)
    if (stream.modules.includes(ETHER)) change(stream.find(ETHER), old.below, wanted.below)
  } catch (error) {
    for (const queue of added) undoInsert(queue)
    throw error
  }
  for (const queue of stale) stream.remove(queue)
  const lists = (pushes: Pushes, { info }: AnyQueue): boolean => pushes.some(one => one.module === info.name)
  clearFailedInstances(stream, read => lists(before, read) && !lists(after, read))
}

/** Finds the instance of each push between `start` and "ether" or the driver. One that threw has none, or a stopper. */
function instancesOf(start: AnyQueue, pushes: Pushes): { push: Pushes[number]; queue: AnyQueue }[] {
  const queues: AnyQueue[] = []
  for (let q = below(start); q !== start.stream.bottom && q.info.name !== ETHER; q = below(q)) queues.push(q)
  return pushes.flatMap(push => {
    const at = queues.findIndex(({ info }) => info.name === push.module)
    return at < 0 ? [] : { push, queue: queues.splice(0, at + 1).at(-1)! }
  })
}

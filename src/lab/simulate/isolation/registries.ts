/** Node's tables in which code meets by name. Each start of a host has its own. */
import cluster from 'node:cluster'
import { EventEmitter } from 'node:events'
import threads from 'node:worker_threads'
import { perIncarnation } from '../incarnation.ts'
import type { Patches, Untyped } from '../patches.ts'
import { atEnd, isolatePerHost, swapForHosts } from './for-hosts.ts'
import { patchStorages } from './storages.ts'

let starts = 0
/** Ending of a start's names in Node's tables. */
const suffixOf = perIncarnation(() => ` of start ${++starts}.`)

function patchBroadcasts(patches: Patches): void {
  patches.swapClass([threads, globalThis], ['BroadcastChannel'], (incarnation, args, construct) => {
    if (incarnation.node === null || args.length === 0) return construct(args)
    const name = `${args[0]}`
    return Object.defineProperty(construct([name + suffixOf(incarnation)]), 'name', { value: name })
  })
}

/** A dead incarnation's locks stay held, under names that no other incarnation has. */
function patchLocks(patches: Patches, manager: object): void {
  swapForHosts(patches, manager, 'request', function (incarnation, [name, ...rest], original) {
    const work = rest.at(-1)
    if (typeof work !== 'function') return original.call(this, name, ...rest)
    const granted = (lock: object | null): unknown =>
      work(lock && Object.defineProperty(lock, 'name', { value: `${name}` }))
    return original.call(this, name + suffixOf(incarnation), ...rest.with(-1, granted))
  })
  swapForHosts(patches, manager, 'query', async function (incarnation, _, original) {
    const suffix = suffixOf(incarnation)
    const own = (locks: Untyped[]): object[] =>
      locks
        .filter(({ name }) => name.endsWith(suffix))
        .map(lock => ({ ...lock, name: lock.name.slice(0, -suffix.length), clientId: incarnation.name }))
    const { held, pending } = await original.call(this)
    return { held: own(held), pending: own(pending) }
  })
}

const environmentOf = perIncarnation(() => new Map<unknown, unknown>())

export function patchRegistries(patches: Patches): void {
  patchBroadcasts(patches)
  patchLocks(patches, Object.getPrototypeOf(threads.locks))
  patchStorages(patches)
  swapForHosts(patches, threads, 'getEnvironmentData', (incarnation, [key]) =>
    environmentOf(incarnation).get(key),
  )
  swapForHosts(patches, threads, 'setEnvironmentData', (incarnation, [key, value]) => {
    environmentOf(incarnation).set(key, value)
  })
  swapForHosts(patches, URL, 'createObjectURL', (incarnation, args, original) => {
    const url = original(...args)
    atEnd(incarnation, () => URL.revokeObjectURL(url))
    return url
  })
  const keys = [...Object.keys(new EventEmitter()), 'settings', 'schedulingPolicy']
  isolatePerHost(patches, cluster, keys, () => ({ ...new EventEmitter(), settings: {} }))
}

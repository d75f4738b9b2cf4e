/**
 * The watcher process of `bench names`: many clients on a Putnext stack, each with its own connection to the name
 * store, watch one changing entry. Started by `names-arms.ts` with its options as the only argument.
 */

import { setTimeout as delay } from 'node:timers/promises'
import { connectStore } from '../../../distributed/store/client/remote.ts'
import { openStack, type StackOptions } from '../../../tools/bench/end/stack.ts'
import { serveRequests } from '../../../tools/bench/harness/serve-requests.ts'
import { Names } from '../service/names.ts'
import type { Registration } from '../service/registration.ts'

export interface NamesEndOptions {
  readonly stack: StackOptions
  /** Address of the node that has the store. */
  readonly address: string
  readonly watchers: number
}

/** Requests consecutive changes for `seconds`. */
export interface NamesRequest {
  readonly seconds: number
  /** Minimum number of changes. */
  readonly changes: number
}

/** Time from each change until the last watcher was notified, in milliseconds. */
export type NotifyTimes = readonly number[]

const SERVICE = 'watched'
/** Pause between changes in ms, since real services do not change constantly. */
const PAUSE_MS = 20

const { address, stack, watchers } = JSON.parse(process.argv[2]!) as NamesEndOptions
const { runtime } = await openStack(stack)
const open = async (): Promise<Names> => new Names(await connectStore({ runtime }, { address }), runtime)
let entry: Promise<Registration> | null = null
let expected = ''
let missing = 0
let done = (): void => {}

async function begin(): Promise<Registration> {
  const all = await Promise.all(Array.from({ length: watchers }, open))
  for (const names of all)
    names.watch(SERVICE, ([instance]) => {
      if (instance?.text['change'] === expected && --missing === 0) done()
    })
  return (await open()).register(SERVICE, { name: 'one', addresses: [stack.address!], port: 80 })
}

async function change(registration: Registration, number: number): Promise<number> {
  expected = String(number)
  missing = watchers
  const reported = new Promise<void>(resolve => {
    done = resolve
  })
  const start = performance.now()
  const changed = registration.update({ text: { change: expected } })
  await reported
  const ms = performance.now() - start
  await changed
  return ms
}

let changes = 0
serveRequests(async ({ seconds, changes: min }: NamesRequest): Promise<NotifyTimes> => {
  entry ??= begin()
  const made = await entry
  const end = performance.now() + seconds * 1_000
  const reported: number[] = []
  while (performance.now() < end || reported.length < min) {
    await delay(PAUSE_MS)
    reported.push(await change(made, ++changes))
  }
  return reported
})

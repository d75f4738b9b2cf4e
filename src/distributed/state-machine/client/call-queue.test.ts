import { expect, it } from 'vitest'
import { ManualClock } from '../../../stack/base/time.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { CallQueue, type QueuedCall } from './call-queue.ts'
import type { CallLink } from './link.ts'

it('lets go of a call as soon as it ends, and sends the others in their order', async () => {
  const runtime = { clock: new ManualClock(), timers: { cancel() {} } } as unknown as Runtime
  let attempt = Promise.withResolvers<void>()
  let batch: readonly QueuedCall[] = []
  const queue = new CallQueue(runtime, {} as CallLink, 'machine', calls => {
    batch = calls
    attempt = Promise.withResolvers()
    return attempt.promise
  })
  const names = [...'abcdefgh']
  const ends = Promise.allSettled(names.map(name => queue.add(name, Uint8Array.of(0), Infinity)))
  await Promise.resolve()
  let open = names
  for (const name of 'cahdfb') {
    const call = batch.find(call => call.name === name)!
    queue.answer(call, Uint8Array.of(0))
    // Through its promise, a call holds its reply, which no limit counts.
    expect(Reflect.get(queue, 'calls')).not.toContain(call)
    open = open.filter(other => other !== name)
    attempt.resolve()
    await Promise.resolve()
    expect([queue.oldest?.name, batch.map(call => call.name)]).toEqual([open[0], open])
  }
  queue.close()
  const states = (await ends).map(({ status }) => status)
  expect(names.filter((_, at) => states[at] === 'rejected')).toEqual(['e', 'g'])
})

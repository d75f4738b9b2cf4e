import { describe, expect, it } from 'vitest'
import { ManualClock, milliseconds } from '../../../stack/base/time.ts'
import { Timers } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Applier } from '../applier.ts'
import { encodeArgument, readReply, resultReply } from '../calls.ts'
import { AwaitedChanges } from '../client/changes.ts'
import type { CallLink } from '../client/link.ts'
import { defineStateMachine } from '../definition.ts'
import { leadEntry } from '../entries.ts'
import { WAIT_MS, WAITING_BYTES_MAX, WAITS_MAX, WAITS_PER_ADDRESS_MAX } from '../limits.ts'
import { QueryRunner } from './query-runner.ts'
import { WaitingQueries } from './waiting-queries.ts'

const machine = defineStateMachine({
  name: 'counter',
  initial: () => ({ count: 0 }),
  commands: { add: state => ++state.count },
  queries: { count: state => state.count },
})
const call = { name: 'count', argument: encodeArgument(machine, 'count', undefined) }
const ZERO = resultReply(machine, 0)
const never = (): Promise<never> => new Promise(() => {})

function begin() {
  const clock = new ManualClock()
  const runtime = { clock, timers: new Timers(() => {}), processorUsage: null } as unknown as Runtime
  const applier = new Applier(machine)
  applier.apply(1, leadEntry(1, 'counter', 1, 7n))
  const waiting = new WaitingQueries(runtime, { applier }, new QueryRunner(runtime, machine, 500, () => {}))
  let number = 0
  /** @returns the answer or the error's code; null for "ask again" */
  const wait = async (address: string, known = ZERO, confirm = async () => {}): Promise<unknown> => {
    const request = { label: { machine: 'counter', machineVersion: 1 }, number: ++number, call, known }
    const caller = { address, peer: `${address}:1`, signal: new AbortController().signal }
    const reply = await waiting.wait(request, caller, confirm)
    try {
      return reply && readReply(machine, reply)
    } catch (error) {
      return (error as { code: string }).code
    }
  }
  /** A wait that ends at once, if it is let in. */
  const probe = (address: string) => wait(address, resultReply(machine, 1))
  return { clock, runtime, waiting, wait, probe }
}

describe('queries that wait for a change', () => {
  it('are limited for each address and in all, and one that ends frees its place', async () => {
    const { waiting, wait, probe } = begin()
    const first = wait('0')
    for (let count = 1; count < WAITS_PER_ADDRESS_MAX; count++) void wait('0', ZERO, never)
    expect([await probe('0'), await probe('other')]).toEqual(['ERR_BUSY', 0])
    for (let count = WAITS_PER_ADDRESS_MAX; count < WAITS_MAX; count++)
      void wait(`${Math.floor(count / WAITS_PER_ADDRESS_MAX)}`, ZERO, never)
    expect(await probe('other')).toBe('ERR_BUSY')
    waiting.cancel('0:1', 1)
    expect([await first, await probe('0'), await probe('other')]).toEqual([null, 0, 0])
  })

  it('are limited in bytes, and one that fails frees them', async () => {
    const { wait, probe } = begin()
    const known = new Uint8Array(WAITING_BYTES_MAX / 256 - call.argument.length)
    const { promise, reject } = Promise.withResolvers<void>()
    const failed = wait('a', known, () => promise)
    for (let count = 1; count < 256; count++) void wait('a', known, never)
    expect(await probe('other')).toBe('ERR_BUSY')
    reject(new Error('not the leader'))
    await expect(failed).rejects.toThrow('not the leader')
    expect(await probe('other')).toBe(0)
  })

  it('are let go after a while, in case their client has vanished', async () => {
    const { clock, runtime, wait, probe } = begin()
    const ended: unknown[] = []
    void wait('a').then(answer => ended.push(answer))
    for (const [passedMs, due] of [
      [0, []],
      [WAIT_MS - 1, []],
      [1, [null]],
    ] as const) {
      runtime.timers.expire(clock.advance(milliseconds(passedMs)))
      await new Promise(setImmediate)
      expect(ended).toEqual(due)
    }
    expect(await probe('a')).toBe(0)
  })

  it('are limited for each client', async () => {
    const changes = new AwaitedChanges(begin().runtime, {} as CallLink, machine, never)
    const add = () => changes.add('count', call.argument, ZERO, 1_000).catch(error => error.code)
    const waits = Array.from({ length: WAITS_PER_ADDRESS_MAX }, add)
    expect(await add()).toBe('ERR_BUSY')
    changes.close()
    expect(await Promise.all(waits)).not.toContain('ERR_BUSY')
  })
})

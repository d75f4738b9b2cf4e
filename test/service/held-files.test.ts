// @module-tag short
/** The client's side of cache leases, in virtual time. */
import { expect, it } from 'vitest'
import type { RpcCaller } from '../../src/distributed/rpc/stub-types.ts'
import { World } from '../../src/entry/sim.ts'
import { FileLeases } from '../../src/features/nfs/client/file-leases.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'
import type { Runtime } from '../../src/stack/streams/runtime.ts'

const TERM_MS = 6_000
/** A server delays its answer to CACHE_LISTEN by up to a third of the term. */
const LATE_MS = TERM_MS / 3

const BEGUN = { session: new Uint8Array(16), termMs: TERM_MS }
const RENEWED = { isKnown: true, number: 0, files: [] }

it.each([
  ['the session begins', [BEGUN]],
  ['the session is renewed', [BEGUN, RENEWED]],
])(
  'leases end for the client before they end in the server, if the answer is late when %s',
  async (_, answers) => {
    const world = new World()
    const machine = world.machine('client')
    const left: object[] = [...answers]
    let endsInServerMs = 0
    const call = async (): Promise<object> => {
      const answer = left.shift()
      if (answer === undefined) return new Promise(() => {})
      endsInServerMs = world.nowMs + TERM_MS
      await world.delay(LATE_MS)
      return answer
    }
    const time = { clock: machine.clock, timers: createTimers(machine) }
    const held = new FileLeases({ call } as unknown as RpcCaller, time as unknown as Runtime)
    await world.until(held.begin())
    await world.run(endsInServerMs - world.nowMs - 1_000)
    expect(held.isValid([])).toBe(true)
    await world.run(999)
    expect(held.isValid([])).toBe(false)
  },
)

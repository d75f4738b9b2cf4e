import { describe, expect, it } from 'vitest'
import { descendantsOf } from '../../stack/host/process/processes.ts'
import { missing, shim, titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { acquireGuardSlot, type GuardSlot } from './guard-processes.ts'

const reason = missing('shim')

/** Far more seats than an inbox has. */
const SEATS_MAX = 6_000

describe.skipIf(reason !== '')(titleWithSkipReason('guard/guard-processes', reason), () => {
  it('starts a further guard only when an inbox is full, uses vacant seats again, and ends each with its last node', async () => {
    const others = descendantsOf(process.pid)
    const guards = (): number => descendantsOf(process.pid).filter(pid => !others.includes(pid)).length
    const warnings: Error[] = []
    const take = (): GuardSlot =>
      acquireGuardSlot({ shim: shim!, name: 'n', warn: error => warnings.push(error) })
    const seats: GuardSlot[] = []
    try {
      while (guards() < 2 && seats.length < SEATS_MAX) for (let i = 0; i < 50; i++) seats.push(take())
      expect([guards(), seats.length > 100]).toEqual([2, true])
      for (let i = 0; i < 1_000; i++) {
        await seats.shift()!.leave()
        seats.unshift(take())
      }
      expect(guards()).toBe(2)
      for (const seat of seats.splice(1)) await seat.leave()
      expect(guards()).toBe(1)
    } finally {
      for (const seat of seats) await seat.leave()
    }
    expect([guards(), warnings]).toEqual([0, []])
  })
})

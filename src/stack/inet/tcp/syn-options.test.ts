/** Checks every `O_*` constant, so a new option is tested without being named here. */

import { describe, expect, it } from 'vitest'
import { makeCounters } from '../../base/counters.ts'
import { SYN } from '../../base/wire.ts'
import { CONNECTION_SETTINGS } from '../../transport/settings.ts'
import { TCP_COUNTERS } from './counters.ts'
import { cookieOptions, cookieTimestamp } from './open/syn-cookie.ts'
import { OPTIONS_MAX, OutgoingSyn, readOptions, writeSynOptions } from './options.ts'
import { Segment } from './segment.ts'
import * as synOptions from './syn-options.ts'
import { Tcb } from './tcb.ts'

const { agreedOptions, ecnFlags, O_TIMESTAMPS, scaling } = synOptions

/** Names of the options that a connection lacks if a SYN cookie opened it, as in `['O_NAME']`. */
const DECLINED_BY_COOKIES: readonly string[] = []

const OPTIONS = Object.entries(synOptions).filter(([name]) => name.startsWith('O_')) as [string, number][]
const ALL = OPTIONS.reduce((all, [, bit]) => all | bit, 0)

/** The options that a peer which accepts all of them finds in our SYN. */
function received(options: number): number {
  const bytes = new Uint8Array(2 * OPTIONS_MAX)
  const size = writeSynOptions(bytes, 0, Object.assign(new OutgoingSyn(), { options, mss: 1_460 }))
  expect(size % 4).toBe(0)
  expect(size).toBeLessThanOrEqual(OPTIONS_MAX)
  const seg = new Segment()
  seg.control = SYN | ecnFlags(options, false)
  readOptions(makeCounters(TCP_COUNTERS.names), seg, bytes, 0, size)
  return agreedOptions(ALL, seg)
}

describe('tcp/syn-options', () => {
  it('each option has a bit of its own', () => {
    expect(new Set(OPTIONS.map(([, bit]) => bit)).size).toBe(OPTIONS.length)
  })

  it.each([...OPTIONS, ['all', ALL]])('%s: a SYN carries it', (_, options) => {
    expect(received(options)).toBe(options)
  })

  it.each(OPTIONS)('%s: a cookie carries it, unless DECLINED_BY_COOKIES lists it', (name, bit) => {
    const kept = cookieOptions(cookieTimestamp(12_345, O_TIMESTAMPS | bit), 0)
    expect(kept).toBe(DECLINED_BY_COOKIES.includes(name) ? O_TIMESTAMPS : O_TIMESTAMPS | bit)
  })

  it('a control block keeps every bit of a set, and its other fields', () => {
    const tcb = new Tcb(CONNECTION_SETTINGS)
    for (let bit = 0; bit <= 30; bit++) {
      tcb.options = 1 << bit
      expect([tcb.options, tcb.flags >> 4, tcb.family, tcb.awaitsSample]).toEqual([1 << bit, 0, 4, false])
    }
    tcb.family = 6
    tcb.awaitsSample = true
    tcb.options = scaling(3, 14)
    expect([tcb.sndScale, tcb.rcvScale, tcb.family, tcb.awaitsSample]).toEqual([3, 14, 6, true])
    expect(tcb.options).toBe(scaling(3, 14))
  })
})

/** Order, priority and flow control. */

import { assert } from '../../base/errors.ts'
import { readError } from '../../streams/condition.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { M_ERROR, M_PCPROTO } from '../../streams/mblk/types.ts'
import type { Bench, Check, Direction } from './compliance-bench.ts'
import { expectNoFault } from './compliance-cause.ts'
import { sharedWriteError } from './compliance-error.ts'
import { flat } from './messages.ts'
import type { Probe } from './probe.ts'

/** Enough to fill a queue of a few hundred KiB with small packets. */
const FLOOD_MESSAGES = 6_000
const MESSAGES = 300
const MESSAGE_ADVICE = 'in "compliance", the function "message" makes data that the module accepts'

interface Ends {
  readonly from: Probe
  readonly to: Probe
}

export const endsOf = (bench: Bench, direction: Direction): Ends =>
  direction === 'down' ? { from: bench.top, to: bench.bottom } : { from: bench.bottom, to: bench.top }

const text = (mp: Mblk): string => flat(mp).toString()

/** Runs a check for both directions. */
export function inBothDirections(check: (bench: Bench, ends: Ends, direction: Direction) => void): Check {
  return bench => {
    check(bench, endsOf(bench, 'down'), 'down')
    check(bench, endsOf(bench, 'up'), 'up')
  }
}

/**
 * Sends messages as long as there is room.
 * @returns the number sent; below the limit if the module or the far end is full
 */
export function flood(bench: Bench, from: Probe, limit = FLOOD_MESSAGES): number {
  let count = 0
  while (count < limit && from.canSend()) {
    from.send(bench.message(count++))
    if (count % 64 === 0) bench.settle()
  }
  bench.settle()
  return count
}

function expectSame(bench: Bench, got: readonly Mblk[], sent: readonly string[], label: string): void {
  if (!bench.transparent) return
  const error = got.find(mp => mp.type === M_ERROR)
  if (error !== undefined)
    throw new Error(`${label}: the module refused the data: ${readError(error).message}\n${MESSAGE_ADVICE}`)
  assert(got.length === sent.length, `${label}: ${got.length} of ${sent.length} messages arrived`)
  for (const [i, mp] of got.entries())
    assert(text(mp) === sent[i], `${label}: message ${i} is another than was sent`)
}

/** Asserts that no queue of the module exceeds its high-water mark by more than one message. */
export function expectBounded(bench: Bench): void {
  const largest = sampleMessageBytes(bench)
  for (const q of [bench.queue, bench.queue.other]) {
    const excess = q.zero.count - q.zero.hiwat
    assert(excess < largest, `${q.holderName} holds ${excess} bytes more than its high-water mark`)
  }
  for (const { arriving } of [bench.top, bench.bottom]) {
    const excess = arriving!.zero.count - arriving!.zero.hiwat
    // A module may make messages larger.
    const last = arriving!.last === null ? 0 : messageBytes(arriving!.last)
    assert(
      excess < Math.max(largest, last + 1),
      `the module put ${excess} bytes too many on a queue that was full`,
    )
  }
}

function sampleMessageBytes(bench: Bench): number {
  const mp = bench.message(0)
  const size = messageBytes(mp)
  freemsg(mp)
  return size
}

export const flowCases: Readonly<Record<string, Check>> = {
  'ordinary messages arrive once and in order': inBothDirections((bench, { from, to }, direction) => {
    const sent: string[] = []
    for (let i = 0; i < MESSAGES; i++) {
      const mp = bench.message(i)
      sent.push(text(mp))
      from.send(mp)
      if (i % 7 === 0) bench.settle()
    }
    bench.settle()
    expectSame(bench, to.got, sent, direction)
    to.discard()
  }),

  'messages keep their order while the way closes and opens': inBothDirections(
    (bench, { from, to }, direction) => {
      const sent: string[] = []
      const { scheduler } = bench.test.runtime
      for (let i = 0; i < 4 * MESSAGES; i++) {
        if (i % 97 === 0) to.blocked = true
        else if (i % 97 === 80) to.unblock()
        // Run one procedure at a time, so that new messages arrive while the path is open and older ones are still
        // queued.
        scheduler.run(1)
        if (!from.canSend()) continue
        const mp = bench.message(i)
        sent.push(text(mp))
        from.send(mp)
      }
      to.unblock()
      bench.settle()
      expectSame(bench, to.got, sent, direction)
      to.discard()
    },
  ),

  'messages keep their order within each band': inBothDirections((bench, { from, to }, direction) => {
    to.blocked = true
    const sent: string[][] = [[], [], []]
    for (let i = 0; i < MESSAGES; i++) {
      const mp = bench.message(i)
      mp.band = i % 3
      sent[mp.band]!.push(text(mp))
      from.send(mp)
    }
    bench.settle()
    to.unblock()
    bench.settle()
    const got = to.take()
    for (const [band, expected] of sent.entries()) {
      const inBand = got.filter(mp => mp.band === band)
      expectSame(bench, inBand, expected, `${direction}, band ${band}`)
    }
    for (const mp of got) freemsg(mp)
  }),

  'a high-priority message overtakes what waits, even when the way is full': inBothDirections(
    (bench, { from, to }, direction) => {
      to.blocked = true
      flood(bench, from)
      // A module may refuse the data with an M_ERROR, which rightly overtakes.
      const before = to.got.filter(mp => mp.type !== M_ERROR).length
      to.discard()
      assert(before === 0, `${before} messages arrived at a queue that was blocked`)
      const urgent = bench.message(7)
      urgent.type = M_PCPROTO
      from.send(urgent)
      bench.settle()
      assert(to.got[0] === urgent || to.got[0]?.type === M_PCPROTO, `${direction}: it was held back`)
      to.unblock()
      bench.settle()
      to.discard()
    },
  ),

  'no queue grows beyond its high-water mark by more than one message': inBothDirections(
    (bench, { from, to }) => {
      to.blocked = true
      flood(bench, from)
      expectBounded(bench)
      to.unblock()
      bench.settle()
      to.discard()
    },
  ),

  'who was refused is back-enabled when there is room, and nothing is lost': inBothDirections(
    (bench, { from, to }, direction) => {
      to.blocked = true
      const sent = flood(bench, from)
      const refused = !from.canSend()
      const before = from.backEnabled
      to.unblock()
      bench.settle()
      if (refused) assert(from.backEnabled > before, `${direction}: the writer was never enabled again`)
      assert(from.canSend(), `${direction}: the way is empty and still refuses`)
      const got = to.discard()
      if (bench.transparent) assert(got === sent, `${direction}: ${got} of ${sent} messages arrived`)
    },
  ),

  'a message whose bytes are shared is not written to': inBothDirections((bench, { from, to }) => {
    const mp = bench.message(1)
    const duplicate = dupmsg(mp)!
    const before = text(duplicate)
    from.send(mp)
    bench.settle()
    expectNoFault(bench.test)
    if (text(duplicate) !== before) throw sharedWriteError(duplicate.dblk)
    freemsg(duplicate)
    to.discard()
  }),

  'answers sent from within a put procedure, both ways and deeper than the call stack allows': bench => {
    const rounds = 500
    let down = 0
    let up = 0
    bench.bottom.answer = mp => {
      down++
      bench.bottom.send(mp)
    }
    bench.top.answer = mp => {
      up++
      if (up < rounds) bench.top.send(mp)
      else freemsg(mp)
    }
    bench.top.send(bench.message(1))
    // Each way of each round may be delayed.
    for (let i = 0; i < (bench.options.patience === undefined ? 1 : 2 * rounds); i++) bench.settle()
    if (bench.transparent) assert(down === rounds && up === rounds, `${down} went down and ${up} came up`)
  },
}

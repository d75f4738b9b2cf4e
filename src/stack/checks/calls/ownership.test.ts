// @module-tag long

import { inspect } from 'node:util'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { RETIRED_MAX } from '../../streams/mblk/arena.ts'
import { isStopper } from '../failed-instances.ts'
import { moduleFault } from '../faults.ts'
import * as s from '../index.ts'
import type { ModuleSupervisor } from '../module-supervisor.ts'
import { chainOf, flat } from '../testing/messages.ts'
import { numberedPacket, packetNumber } from '../testing/packets.ts'
import { insertBetween, makeRig, type Rig } from '../testing/probe.ts'
import { makeTestRuntime, type TestRuntime } from '../testing/runtime.ts'

type Put = (q: s.AnyQueue, mp: s.Mblk) => unknown

let test: TestRuntime
let rig: Rig
beforeEach(() => {
  test = makeTestRuntime()
  rig = makeRig(test)
})
afterEach(() => test.finish())

function module(name: string, write: s.Side<unknown>, more: Partial<s.ModuleInfo> = {}): s.ModuleInfo {
  return {
    name,
    hiwat: 65_536,
    lowat: 1,
    open: () => null,
    close() {},
    read: { put: s.putnext },
    write,
    ...more,
  }
}

const insert = (put: Put, name = 'mine'): s.AnyQueue => insertBetween(rig, module(name, { put }), undefined)
const send = (index = 1): void => rig.top.send(numberedPacket(test.arena, index))
const failures = (): string[] => test.runtime.failures.list().map(one => `${one.module}: ${one.reason}`)
const warnings = (): string[] => test.events.filter(({ level }) => level === 'warn').map(({ text }) => text)
const arenaOf = (q: s.AnyQueue): s.Arena => q.stream.runtime.arena

/** Runs `work` in a timer of the module. */
function later(q: s.AnyQueue, work: () => void): void {
  const { runtime } = q.stream
  runtime.timers.arm(runtime.timer(q, work), s.after(runtime.clock.now(), s.milliseconds(1)))
}

/** Calls each function with the arguments of a put procedure. */
const steps =
  (...all: Put[]): Put =>
  (q, mp) => {
    for (const step of all) step(q, mp)
  }
const free: Put = (_, mp) => s.freemsg(mp)

const MISTAKES: [string, Put, RegExp][] = [
  ['passed on after it was freed', steps(free, s.putnext), /^putnext: the message has been freed/],
  ['freed after it was passed on', steps(s.putnext, free), /^freemsg: the message has been passed on/],
  ['passed on twice', steps(s.putnext, s.putnext), /^putnext: the message has been passed on/],
  ['freed twice', steps(free, free), /^freemsg: the message has been freed/],
  ['sent back after it was passed on', steps(s.putnext, s.qreply), /^qreply: .* passed on/],
  ['passed on while it is queued', steps(s.putq, s.putnext), /^putnext: the message is on a queue/],
  ['queued twice', steps(s.putq, s.putbq), /^putbq: the message is on a queue/],
  ['freed while it is queued', steps(s.putq, free), /^freemsg: the message is on a queue/],
  ['queued after it was passed on', steps(s.putnext, s.putq), /^putq: .* passed on/],
  ['shared after it was passed on', steps(s.putnext, (_, mp) => s.dupmsg(mp)), /^dupmsg: .* passed on/],
  ['trimmed after it was passed on', steps(s.putnext, (_, mp) => s.adjmsg(mp, 1)), /^adjmsg: .* passed on/],
  ['written after it was freed', steps(free, (_, mp) => mp.bytes[mp.rptr]), /^mp.bytes: .* freed/],
  [
    'passed on after its block is in use again',
    steps(free, q => s.allocb(arenaOf(q), 100, 128), s.putnext),
    /^putnext: the message has been freed/,
  ],
  [
    'passed on in place of the result of pullupmsg',
    steps(
      (q, mp) => s.linkb(mp, s.messageFrom(arenaOf(q), Buffer.alloc(8), 0, 8, 'stack')!),
      (_, mp) => s.pullupmsg(mp, -1),
      s.putnext,
    ),
    /^putnext: the message has been freed.*pullupmsg/,
  ],
  [
    'passed on in place of the result of prepend',
    steps((_, mp) => s.putnext(_, s.prepend(mp, 200)!), s.putnext),
    /^putnext: .* passed on/,
  ],
  [
    'passed on with a block that was freed',
    steps(
      (q, mp) => s.linkb(mp, s.allocHeader(arenaOf(q))!),
      (_, mp) => s.freeb(mp.cont!),
      s.putnext,
    ),
    /^putnext: a block of the message has been freed/,
  ],
  [
    'freed with a block that was passed on',
    steps(
      (_, mp) => s.linkb(mp, s.dupmsg(mp)!),
      (q, mp) => s.putnext(q, mp.cont!),
      free,
    ),
    /^freemsg: a block of the message has been passed on/,
  ],
  [
    'left on a queue with a block that was freed',
    steps(
      (_, mp) => s.linkb(mp, s.dupmsg(mp)!),
      s.putq,
      (_, mp) => s.freeb(mp.cont!),
      q => s.flushq(q, s.FLUSHALL),
    ),
    /^flushq: a block of the message has been freed/,
  ],
  ['linked to itself', (_, mp) => s.linkb(mp, mp), /^linkb: the tail is part of the message/],
  ['made a circle by hand', steps((_, mp) => (mp.cont = mp), s.putnext), /^putnext: the message is a circle/],
  [
    'made longer than its block',
    steps((_, mp) => (mp.wptr += 5_000), s.putnext),
    /wptr 5220 in memory of 256/,
  ],
  ['given a negative length', steps((_, mp) => (mp.rptr = mp.wptr + 1), s.putnext), /rptr 221 and wptr 220/],
  [
    'given a band that does not exist',
    steps((_, mp) => (mp.band = 256), s.putq),
    /^putq: mp.band cannot be 256/,
  ],
  [
    'made a GSO packet without a size',
    steps((_, mp) => (mp.offload = s.OFFLOAD_GSO_TCP4), s.putnext),
    /^putnext: mp.gsoSize cannot be 0/,
  ],
  [
    'freed in a timer after it was passed on',
    steps(s.putnext, (q, mp) => later(q, () => s.freemsg(mp))),
    /^freemsg: .* passed on/,
  ],
]

describe('a message that is', () => {
  it.each(MISTAKES)('%s fails the module at that call', (_, put, reason) => {
    insert(put)
    send()
    test.advance(s.seconds(1))
    const [failure, ...others] = test.runtime.failures.list()
    expect(others).toEqual([])
    expect(failure).toMatchObject({ module: 'mine', reason: expect.stringMatching(reason) })
    expect(failure!.place).toMatch(/ownership\.test\.ts:\d+$/)
    expect(isStopper(rig.stream.find('mine'))).toBe(true)
    for (const mp of rig.bottom.got) expect(mp.live).toBe(true)
    expect(test.events.filter(({ level }) => level === 'error')).toHaveLength(1)
  })
})

describe('a violation', () => {
  it('fails the module even if the module catches the error', () => {
    insert((q, mp) => {
      s.freemsg(mp)
      try {
        s.putnext(q, mp)
      } catch {}
    })
    send()
    expect(failures()).toEqual([expect.stringMatching(/^mine: putnext: the message has been freed/)])
  })

  it('is found in a service procedure', () => {
    const service = (q: s.AnyQueue): void => steps(s.putnext, free)(q, s.getq(q)!) as undefined
    insertBetween(rig, module('mine', { put: s.putq, service }), undefined)
    send(7)
    test.settle()
    expect(failures()).toEqual([expect.stringMatching(/^mine: freemsg: .* passed on/)])
    expect(rig.bottom.got.map(packetNumber)).toEqual([7])
  })

  it('is found when the next message has the same memory', () => {
    let first: s.Mblk | null = null
    rig.bottom.answer = s.freemsg
    insert((q, mp) => s.putnext(q, (first ??= mp)))
    send()
    send()
    expect(failures()).toEqual([expect.stringMatching(/^mine: putnext: the message has been/)])
  })

  it('is found when the stack uses the old reference again, however much later', () => {
    const inUse: s.Mblk[] = []
    let stale: s.Mblk | null = null
    const q = insert((q, mp) => s.putnext(q, (stale ??= mp) && mp))
    rig.bottom.answer = s.freemsg
    for (let i = 0; i <= RETIRED_MAX; i++) send()
    while (!stale!.live) inUse.push(test.arena.take(200)!)
    later(q, () => s.freemsg(stale!))
    test.advance(s.seconds(1))
    expect(failures()).toEqual([expect.stringMatching(/^mine: freemsg: .* belongs to another part/)])
    for (const mp of inUse) s.freeb(mp)
  })

  it('does not blame the module that holds the message now', () => {
    const held: s.Mblk[] = []
    insert(
      steps(s.putnext, (q, mp) => later(q, () => s.freemsg(mp))),
      'upper',
    )
    const lower = insert((_, mp) => held.push(mp), 'lower')
    send(3)
    test.advance(s.seconds(1))
    later(lower, () => s.putnext(lower.other, held[0]!))
    test.advance(s.seconds(1))
    expect(failures()).toEqual([expect.stringMatching(/^upper: freemsg: .* passed on/)])
    expect(rig.bottom.got.map(packetNumber)).toEqual([3])
  })

  it('includes freeing a message that has passed through a neighbour to a third module', () => {
    const held: s.Mblk[] = []
    insert(steps(s.putnext, free))
    insert(s.putnext, 'neighbour')
    insert((_, mp) => held.push(mp), 'third')
    send()
    expect(failures()).toEqual([expect.stringMatching(/^mine: freemsg: .* belongs to another part/)])
    s.freemsg(held[0]!)
  })

  it.each([
    [free, 'freed'],
    [s.putnext, 'passed on'],
  ])('includes sending a message on another stream that is gone, case %#', (first, fate) => {
    const other = makeRig(test)
    rig.bottom.blocked = true
    insert(steps(first, (_, mp) => other.stream.putmsg(mp)))
    send()
    expect(failures()).toEqual([expect.stringContaining(`mine: putmsg: the message has been ${fate}`)])
    expect(other.bottom.got).toEqual([])
  })

  it('throws outside the procedures too, as after an await', async () => {
    let done = Promise.resolve()
    rig.bottom.blocked = true
    insert((q, mp) => {
      s.putnext(q, mp)
      done = done.then(() => s.freemsg(mp))
    })
    send()
    await expect(done).rejects.toThrow(/^freemsg: the message has been passed on/)
  })

  it("in the free routine of a module's memory is that module's fault", () => {
    const freed = (): never => {
      throw new Error('in the free routine')
    }
    insert(steps(free, q => s.putnext(q, s.esballoc(arenaOf(q), new Uint8Array(4), freed)!)))
    send()
    rig.bottom.discard()
    send()
    expect(failures()).toEqual(['mine: in the free routine'])
  })

  it("keeps the failed module's timers from running", () => {
    let runs = 0
    insert(steps(q => later(q, () => runs++), free, free))
    send()
    test.advance(s.seconds(1))
    expect(runs).toBe(0)
  })
})

describe('a correct module may', () => {
  afterEach(() => expect(test.events).toEqual([]))

  it('keep a message for a timer, a later message or a callback of its own', async () => {
    const held: s.Mblk[] = []
    const q = insert((_, mp) => held.push(mp)).other
    for (let i = 1; i <= 3; i++) send(i)
    later(q, () => s.putnext(q, held.shift()!))
    test.advance(s.seconds(1))
    await Promise.resolve()
    s.putnext(q, s.pullupmsg(s.prepend(held.shift()!, 0)!, -1)!)
    s.putq(q, held.shift()!)
    later(q, () => s.putnext(q, s.getq(q)!))
    test.advance(s.seconds(1))
    expect(rig.bottom.got.map(packetNumber)).toEqual([1, 2, 3])
  })

  it('move a message to its other queue, and to an instance on another stream', () => {
    const service = (q: s.AnyQueue): void => {
      for (let mp = s.getq(q); mp !== null; mp = s.getq(q)) s.putnext(q, mp)
    }
    const far = makeRig(test)
    const put: Put = (q, mp) => s.putq(packetNumber(mp) === 1 ? q.other : there, mp)
    const info = module('mine', { put }, { read: { put: s.putnext, service } })
    const there = insertBetween(far, info, undefined)
    insertBetween(rig, info, undefined)
    send(1)
    send(2)
    test.settle()
    expect([rig.top.got.map(packetNumber), far.top.got.map(packetNumber)]).toEqual([[1], [2]])
  })

  it('share a list of messages with another module of its file', () => {
    const held: s.Mblk[] = []
    const far = makeRig(test)
    const there = insertBetween(far, module('sender', { put: s.putnext }), undefined).other
    insert((_, mp) => held.push(mp))
    later(there, () => s.putnext(there, held[0]!))
    send(5)
    test.advance(s.seconds(1))
    expect(far.bottom.got.map(packetNumber)).toEqual([5])
  })

  it('send a message that a program made or received', () => {
    send(1)
    const made = numberedPacket(test.arena, 2)
    const given = [rig.bottom.take()[0]!, made, s.copymsg(made)!]
    insert(steps(free, q => s.putnext(q, given.shift()!)))
    for (let i = 0; i < 3; i++) send()
    expect(rig.bottom.got.map(packetNumber)).toEqual([1, 2, 2])
  })

  it('append to a message on its own queue', () => {
    const q = insert((q, mp) => (q.last === null ? s.putq(q, mp) : s.linkb(q.last, mp))).other
    for (const byte of [1, 2]) rig.top.send(chainOf(test.arena, Uint8Array.of(byte)))
    later(q, () => s.putnext(q, s.getq(q)!))
    test.advance(s.seconds(1))
    expect([...flat(rig.bottom.got[0]!)]).toEqual([1, 2])
  })

  it('get a message back that it has passed on', () => {
    rig.bottom.answer = mp => rig.bottom.send(mp)
    insert(s.putnext)
    const mp = numberedPacket(test.arena, 1)
    rig.top.send(mp)
    expect(rig.top.got[0]).toBe(mp)
  })

  it('delay messages for seconds without a warning', () => {
    insert((q, mp) => {
      const { runtime } = q.stream
      runtime.timers.arm(
        runtime.timer(q, () => s.putnext(q, mp)),
        s.after(runtime.clock.now(), s.seconds(3)),
      )
    })
    for (let i = 0; i < 100; i++) {
      send()
      test.advance(s.milliseconds(200))
    }
    test.advance(s.seconds(3))
    expect(rig.bottom.got).toHaveLength(100)
  })
})

describe('a module that forgets its messages', () => {
  const sendFor = (seconds: number, perSecond: number): void => {
    for (let i = 0; i < seconds; i++) {
      for (let j = 0; j < perSecond && !test.arena.isLow; j++) send()
      test.advance(s.seconds(1))
    }
  }

  it.each<[string, Put, RegExp]>([
    ['that arrive', () => {}, /holds \d+ messages.*Pass each message on with putnext/],
    ['that it makes', steps((_, mp) => s.dupmsg(mp), s.putnext), /holds \d+ messages/],
    ['that it queues', s.putq, /has no "service" procedure/],
  ])('%s gets one warning', (_, put, text) => {
    rig.bottom.answer = s.freemsg
    const q = insert(put)
    sendFor(20, 1)
    expect(warnings()).toEqual([expect.stringMatching(text)])
    expect(warnings()[0]).toMatch(/^probe-end\/mine /)
    moduleFault(q, new Error('to free its messages'))
    test.settle()
  })

  it('when it is closed gets one warning for all its instances', () => {
    const info = module('mine', { put: () => {} })
    for (let i = 0; i < 20; i++) {
      const q = insertBetween(rig, info, undefined)
      sendFor(1, 1)
      rig.stream.remove(q)
    }
    expect(warnings()).toEqual([expect.stringMatching(/^mine holds \d+ messages.*free in "close"/)])
    const q = insertBetween(rig, info, undefined)
    sendFor(1, 10_000)
    rig.stream.remove(q)
    sendFor(10, 0)
    expect(test.events.at(-1)!.text).toMatch(/^memory is full, so Putnext frees them: mine holds/)
  })

  it('fails when the memory is full, which frees them', () => {
    rig.bottom.answer = s.freemsg
    insert(() => {})
    sendFor(10, 10_000)
    expect(failures()).toEqual([
      expect.stringMatching(/^mine: memory is full: the module holds \d+ messages/),
    ])
    expect(test.arena.isLow).toBe(false)
  })
})

it('warns once of a procedure that returns a Promise, and lets it go on', async () => {
  insert(async (q, mp) => s.putnext(q, await mp))
  send(1)
  send(2)
  await Promise.resolve()
  expect(warnings()).toEqual([expect.stringMatching(/^mine: "put" returned a Promise.*remove "async"/)])
  expect(rig.bottom.got.map(packetNumber)).toEqual([1, 2])
})

it('prints a message, a queue and what they refer to in a few lines', () => {
  const mp = chainOf(test.arena, Buffer.from('0123456789'.repeat(3)), [2])
  Object.assign(mp, {
    offload: s.OFFLOAD_CSUM_NEEDED | s.OFFLOAD_GSO_TCP4,
    csumStart: 20,
    csumOffset: 16,
    gsoSize: 8,
  })
  expect(inspect(mp).split('\n')).toEqual([
    'Mblk { 30 bytes in 2 blocks, offload: CSUM_NEEDED GSO_TCP4, csumStart: 20, csumOffset: 16, gsoSize: 8 }',
    '  M_DATA, 2 bytes: 30 31',
    expect.stringMatching(/^ {2}M_DATA, 28 bytes: 32 33( ..){22} …$/),
  ])
  const q = insert(s.putnext)
  for (const value of [q, q.stream, q.stream.runtime, test.arena, mp.dblk])
    expect(inspect(value)).toMatch(/^.{10,80}$/)
  s.freemsg(mp)
  expect(inspect(mp)).toBe('Mblk { freed }')
})

describe('a module that imports another copy of Putnext', () => {
  let putnext: Put
  beforeEach(async () => {
    vi.resetModules()
    ;({ putnext } = await import('./queues.ts'))
    rig.stream.top.service = null
  })

  it('is not blamed for what the next holder does with a message', () => {
    const held: s.Mblk[] = []
    insert(putnext)
    insert((_, mp) => void held.push(mp), 'holder')
    send()
    const rptr = ++held[0]!.rptr
    send()
    expect([failures(), held[0]!.rptr]).toEqual([[], rptr])
    for (const mp of held) s.freemsg(mp)
  })

  it('fails for a change after putnext', () => {
    insert(steps(putnext, (_, mp) => mp.rptr++))
    send()
    test.settle()
    expect(failures()).toEqual([expect.stringMatching(/^mine: mp.rptr was changed after/)])
  })
})

describe('mistakes that would otherwise go unnoticed', () => {
  it.each<[string, Put, RegExp]>([
    ['put for putnext', s.put, /^mine: put: .* to itself again and again/],
    ['a change after putnext', steps(s.putnext, (_, mp) => mp.rptr++), /^mine: mp.rptr was changed after/],
    ['putq on a queue that nothing serves', (q, mp) => s.putq(q.stream.top, mp), /^mine: putq: .* putnext/],
  ])('%s fails the module', (_, put, reason) => {
    insert(put)
    rig.stream.top.service = null
    send()
    test.settle()
    expect(failures()).toEqual([expect.stringMatching(reason)])
  })

  it('a module may give each of many messages to itself, and a long one many times', () => {
    insert((q, mp) => (s.msgdsize(mp) > 1 && s.adjmsg(mp, 1) ? s.put(q, mp) : s.freemsg(mp)))
    for (const size of [2_000, ...new Array<number>(1_100).fill(2)]) {
      rig.top.send(s.messageFrom(test.arena, Buffer.alloc(size), 0, size, 'edge')!)
      test.settle()
    }
    expect(failures()).toEqual([])
  })

  it("putq on a built-in neighbour's queue gets one warning", () => {
    insert((q, mp) => s.putq(q.next!, mp))
    for (const index of [1, 2]) send(index)
    expect(warnings()).toEqual([expect.stringMatching(/^mine skips a put procedure.*call putnext/)])
  })

  it('a put procedure that is a generator is refused', () => {
    expect(() => insert(function* () {})).toThrow('mine: "write.put" is a generator')
  })

  it.each<[string, Put]>([
    ['pullupmsg', (_, mp) => s.pullupmsg(mp, 999)],
    ['arm', ({ stream: { runtime } }) => runtime.timers.arm(null as never, Number.NaN as s.Instant)],
    ['timer', q => q.stream.runtime.timer(null as never, null as never)],
  ])('an error from deep in %s has the line of the module', (_, put) => {
    insert(put)
    send()
    expect(test.runtime.failures.list()[0]!.place).toMatch(/ownership\.test\.ts:\d+$/)
  })
})

describe('the short way of putnext', () => {
  type Change = (bp: s.Mblk, q: s.AnyQueue) => unknown
  const OFFLOADS = ['offload', 'csumStart', 'csumOffset', 'gsoSize']
  const FIELDS = ['type', 'band', 'rptr', 'wptr', 'cont', 'offload', 'gsoSize']
  const VALUES = [0, s.OFFLOAD_GSO_UDP, -1, 1.5, 2 ** 30, undefined]
  const asGso = (bp: s.Mblk): s.Mblk => Object.assign(bp, { offload: s.OFFLOAD_GSO_UDP, gsoSize: 8 })
  const CHANGES: Change[] = [
    () => {},
    bp => s.freeb(bp),
    bp => (bp.cont = bp.cont === null ? null : bp.cont.cont),
    bp => (bp.wptr = bp.rptr),
    bp => (bp.wptr = bp.dblk.lim + 1),
    bp => (bp.rptr = bp.dblk.base - 1),
    bp => (bp.rptr += 0.5),
    (bp, q) => s.putq(q, bp),
    (bp, q) => s.putnext(q, bp),
    (bp, q) => {
      const earlier = s.dupb(bp)!
      s.putnext(q, earlier)
      earlier.rptr++
    },
    ...FIELDS.flatMap(field =>
      VALUES.map(
        (value): Change =>
          bp =>
            Reflect.set(bp, field, value),
      ),
    ),
    ...OFFLOADS.flatMap(field =>
      VALUES.map(
        (value): Change =>
          bp =>
            Reflect.set(asGso(bp), field, value),
      ),
    ),
  ]

  /** All that follows when a module changes one block of a message, and then sends the message with `pass`. */
  function outcome(pass: Put, blocks: number, block: number, change: Change): unknown {
    const own = makeTestRuntime({ arenaOptions: { sizeBytes: 1 << 20, poison: false } })
    const ownRig = makeRig(own)
    const seen: unknown[] = []
    const chain = (mp: s.Mblk | null): s.Mblk[] => (mp === null ? [] : [mp, ...chain(mp.cont)])
    const put: Put = (q, mp) => {
      const all = chain(mp)
      change(all[block]!, q)
      pass(q, mp)
      seen.push(all.map(bp => [bp.giver === q.keeper, bp.keeper === q.keeper, bp.at === q]))
      if (mp.live) mp.wptr--
    }
    const q = insertBetween(ownRig, module('mine', { put }, { superDatagrams: true }), undefined)
    const { keeper, other } = q
    other.next!.put = (_, mp) => void seen.push(chain(mp).map(bp => [bp.keeper, bp.wptr - bp.rptr]))
    const message = s.allocb(own.arena, 10, 0)!
    for (let i = 1; i < blocks; i++) s.linkb(message, s.allocb(own.arena, 10, 0)!)
    for (const bp of chain(message)) bp.wptr += 10
    ownRig.top.send(message)
    const reasons = own.runtime.failures.list().map(({ reason }) => reason.replace(/^put(next)?:/, ''))
    return [seen, reasons, { ...(keeper as ModuleSupervisor).account(other) }]
  }

  it.each([
    [1, 0],
    [2, 0],
    [2, 1],
    [3, 2],
  ])('agrees with the long way of put, for %i blocks of which number %i is changed', (blocks, block) => {
    for (const [index, change] of CHANGES.entries())
      expect(outcome(s.putnext, blocks, block, change), `change ${index}`).toEqual(
        outcome((q, mp) => s.put(q.next!, mp), blocks, block, change),
      )
  })
})

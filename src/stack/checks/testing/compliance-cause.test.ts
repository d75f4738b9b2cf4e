// @module-tag long
/** The suite names a module's mistake with its line, and not its symptoms. A comment marks each expected line. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import * as s from '../index.ts'
import { canChangePackets } from './can-change.ts'
import { moduleCompliance } from './compliance.ts'
import type { ComplianceOptions } from './compliance-bench.ts'
import { lineOfFunction } from './locations.ts'

const LINES = readFileSync(new URL(import.meta.url), 'utf8').split('\n')
const base = { name: 'own', hiwat: 65_536, lowat: 16_384, open: () => ({}), close() {} }

/** A module that does `work` with each data message on its way down. */
function onData(work: (q: s.AnyQueue, mp: s.Mblk) => unknown, rest: Partial<s.AnyModule> = {}): s.AnyModule {
  const put = (q: s.AnyQueue, mp: s.Mblk): unknown =>
    mp.type === s.M_DATA && mp.wptr > mp.rptr ? work(q, mp) : s.putnext(q, mp)
  return { ...base, read: { put: s.putnext }, write: { put }, ...rest }
}

const passing = (rest: Partial<s.AnyModule>): s.AnyModule => onData(s.putnext, rest)

function armFor(q: s.AnyQueue, delay: s.Duration, work = (): void => {}): void {
  const { runtime } = q.stream
  const timer = runtime.timer(q, work)
  runtime.timers.arm(timer, s.after(runtime.clock.now(), delay)) // a timer that stays
}

/** Each mistake with its module, its report, and a rule that it breaks, if the first one is not. */
const MISTAKES: Record<string, [s.AnyModule, RegExp, RegExp?]> = {
  'freemsg without return': [
    onData((q, mp) => {
      s.freemsg(mp)
      s.putnext(q, mp) // freemsg without return
    }),
    /putnext: the message has been freed.*"return"/,
  ],
  'freemsg after putnext': [
    onData((q, mp) => {
      s.putnext(q, mp)
      s.freemsg(mp) // freemsg after putnext
    }),
    /freemsg: the message has been passed on/,
  ],
  'an unused result of pullupmsg': [
    onData((q, mp) => {
      s.pullupmsg(mp, -1)
      s.putnext(q, mp) // an unused result of pullupmsg
    }),
    /use the result of a call such as pullupmsg.*\ngoing down, in two blocks/,
    /chains/,
  ],
  'an unused result of prepend': [
    onData((q, mp) => {
      s.prepend(mp, 200) // an unused result of prepend
      s.putnext(q, mp)
    }),
    /a message that a call returned to it. Use the result/,
  ],
  'putq without service': [
    onData((q, mp) => {
      s.putq(q, mp) // putq without service
    }),
    /"write" has no "service"/,
  ],
  'a dropped putnext': [
    onData((q, mp) => {
      q.state.size = s.msgdsize(mp) // a dropped putnext
    }),
    /neither passes on nor frees a message that goes down/,
  ],
  'a write to a shared block': [
    onData((q, mp) => {
      mp.dblk.bytes[mp.rptr] = 0 // a write to a shared block
      s.putnext(q, mp)
    }),
    /shared. First call mp = unshare\(mp\)/,
    /shared/,
  ],
  'a forgotten place': [
    onData((q, mp) => {
      s.readMessage(mp, 0, Buffer.alloc(1), 0, 1, undefined as never) // a forgotten place
      s.putnext(q, mp)
    }),
    /"place" names the counter of the copy: pass 'stack'/,
  ],
  'an open that throws': [
    passing({
      open: (_q, options) => (options as { rate: number }).rate, // an open that throws
    }),
    /"open" threw: TypeError/,
  ],
  'a timer that stays': [passing({ open: q => armFor(q, s.seconds(3_600)) }), /timers.cancel/],
  'a write after putnext': [
    onData((q, mp) => {
      const view = mp.dblk.bytes.subarray(mp.rptr, mp.wptr) // a write after putnext
      s.putnext(q, mp)
      view[0] = 0
    }),
    /after it has passed it on/,
    /passed on or freed/,
  ],
  'a write to the previous message': [
    onData((q, mp) => {
      q.state.view?.fill(0)
      q.state.view = s.bytes(mp as s.UniqueMblk).subarray(mp.rptr, mp.wptr) // a write to the previous message
      s.freemsg(mp)
    }),
    /after it has freed it/,
    /passed on or freed/,
  ],
  'a write from a timer': [
    onData((q, mp) => {
      const view = mp.dblk.bytes.subarray(mp.rptr, mp.wptr) // a write from a timer
      armFor(q, s.milliseconds(300), () => view.fill(0))
      s.putnext(q, mp)
    }),
    /after it has passed it on/,
    /passed on or freed/,
  ],
}

const ruleOf = (info: s.AnyModule, name = /./, options: ComplianceOptions = {}) =>
  moduleCompliance(() => info, options).find(rule => name.test(rule.name))!

describe('streams/testing: the cause of a broken rule', () => {
  it.each(Object.entries(MISTAKES))('%s', (mistake, [info, text, rule]) => {
    const line = LINES.findIndex(one => one.endsWith(`// ${mistake}`)) + 1
    expect(ruleOf(info, rule).run).toThrow(
      new RegExp(`^[^:]*compliance-cause.test.ts:${line}: .*${text.source}`),
    )
  })

  it('an asynchronous put, even if its messages arrive', () => {
    const info = onData(async (q, mp) => s.putnext(q, mp))
    expect(ruleOf(info).run).toThrow(/^"put" returned a Promise.*remove "async"/)
  })

  it('a missing member', () => {
    expect(ruleOf(passing({ hiwat: undefined as never })).run).toThrow('lacks the number "hiwat"')
  })

  it('a timer that expires harmlessly after the close gets only a note', () => {
    const info = passing({ open: q => armFor(q, s.milliseconds(5)) })
    const rule = ruleOf(info, /closed with/, { patience: s.milliseconds(5) })
    rule.run()
    expect(rule.note).toMatch(/test.ts:\d+: a timer is still armed/)
  })

  it('a module that empties its queue in a timer lacks patience, and no service', () => {
    const info = onData((q, mp) => {
      s.putq(q, mp)
      armFor(q, s.milliseconds(5), () => s.putnext(q, s.getq(q)!))
    })
    expect(ruleOf(info).run).toThrow('0 of 300 messages arrived')
  })
})

it('finds the definition of a function, and no call of it', () => {
  for (const text of [
    'async function up(p) {',
    '  async up(p) {',
    'x({ up: async p => 1 })',
    'const up = (p) => 1',
  ])
    expect(lineOfFunction(`up(1)\n${text}\nif (up(2)) {`, 'up'), text).toBe(2)
})

it('a module that only counts or drops gets no note that no packet was changed', () => {
  const noteFor = (source: string): string | undefined => {
    const rule = ruleOf(passing({}), /finished checksums/, { source })
    rule.run()
    return rule.note
  }
  expect(
    noteFor("import 'putnext/packet'\nseen.set(port, 1); seen[2]++; p.drop('x') // p.setMss(1)"),
  ).toBeUndefined()
  expect(noteFor('p.setMss(1)')).toContain('no packet was changed')
  for (const source of [
    undefined,
    "import x from './x.ts'",
    'mp = unshare(mp)',
    'mp.bytes[mp.rptr + 8] -= 1',
  ])
    expect(canChangePackets(source), source).toBe(true)
})

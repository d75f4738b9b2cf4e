/** Finds lines of a user's module: in stack traces, in its source, and by tracing its use of messages. */

import type { Arena } from '../../streams/mblk/arena.ts'
import type { Dblk, Mblk } from '../../streams/mblk/mblk.ts'
import { locationInStack, parseFrames } from '../stack-frames.ts'
import type { Evidence } from './compliance-error.ts'

/** Most uses that a trace keeps for each block. */
const USES_MAX = 256

/** @returns the line on which the function is defined; null unless there is exactly one such line */
export function lineOfFunction(source: string, name: string): number | null {
  const word = name.replace(/\W/g, '.')
  const definition = new RegExp(
    `function ${word}\\b|\\b${word}\\s*[:=]\\s*(async\\b|function\\b|(\\(.*\\)|\\w+)\\s*=>)|(^\\s*|[{,]\\s*|async )${word}\\(.*\\)[^;]*\\{`,
  )
  const lines = source.split('\n').flatMap((line, at) => (definition.test(line) ? at + 1 : []))
  return lines.length === 1 ? lines[0]! : null
}

interface Use {
  readonly field: string
  stack?: string
}

/** The fields of a block that a module must read to do anything with it. Every checked call reads `live`. */
const FIELDS = ['type', 'live', 'bytes', 'dblk'] as const

/** Records the stack of each use that a module makes of a block. That is slow, so it is only for repeating a failure. */
export class UseTrace {
  private readonly arena: Arena
  private readonly followed = new WeakSet<Mblk>()
  private readonly allocations = new Map<Dblk, Use>()
  private readonly uses = new Map<Dblk, Use[]>()

  constructor(arena: Arena) {
    this.arena = arena
    for (const name of ['take', 'takeView', 'wrap'] as const) {
      const allocate = arena[name] as (...args: unknown[]) => Mblk | null
      const traced = (...args: unknown[]): Mblk | null => {
        const mp = allocate.apply(arena, args)
        if (mp === null) return null
        if (name !== 'takeView') this.uses.delete(mp.dblk)
        if (arena.running !== null) this.allocations.set(mp.dblk, captureUse('', traced))
        if (!this.followed.has(mp)) this.follow(mp)
        return mp
      }
      Object.assign(arena, { [name]: traced })
    }
  }

  locationOf([dblk, kind]: NonNullable<Evidence['block']>): string | null {
    if (kind === 'allocated') return locationInStack(this.allocations.get(dblk)?.stack)
    for (const { field, stack = '' } of this.uses.get(dblk)?.toReversed() ?? []) {
      const frames = parseFrames(stack)
      const [first] = frames
      const isView =
        (field === 'bytes' || field === 'dblk') && (first?.place || /(^|\.)bytes\b/.test(first?.name ?? ''))
      const callee = frames[frames.findIndex(({ place }) => place) - 1]?.name ?? ''
      const isWrite = kind === 'written' && /(^|\.)(set|put[UI]|compute)\w*/.test(callee)
      const location = kind === 'used' || isView || isWrite ? locationInStack(stack) : null
      if (location !== null) return location
    }
    return null
  }

  private follow(mp: Mblk): void {
    const values = { type: mp.type, live: mp.live, bytes: mp.bytes, dblk: mp.dblk }
    this.followed.add(mp)
    for (const field of FIELDS) {
      const get = (): unknown => {
        if (this.arena.running !== null) this.record(values.dblk, captureUse(field, get))
        return values[field]
      }
      Object.defineProperty(mp, field, { get, set: value => Reflect.set(values, field, value) })
    }
  }

  private record(dblk: Dblk, use: Use): void {
    const uses = this.uses.getOrInsert(dblk, [])
    if (uses.push(use) > USES_MAX) uses.shift()
  }
}

/** @param callee - the stack begins at its caller */
function captureUse(field: string, callee: () => unknown): Use {
  const use = { field }
  Error.captureStackTrace(use, callee)
  return use
}

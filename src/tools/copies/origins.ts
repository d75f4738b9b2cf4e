/** Names the place of a copy, from a stack trace or from a return address. */

import { existsSync } from 'node:fs'
import { basename, isAbsolute } from 'node:path'
import { fileURLToPath } from 'node:url'
import { traceFrames } from '../../stack/base/stack-trace.ts'
import { readSourceMap } from '../../stack/host/file/source-map.ts'
import { readText } from '../../stack/host/privilege.ts'
import { PRELOAD, RECEIVED_MESSAGE } from './library.ts'
import type { CopyOrigin } from './profile.ts'
import { shortFunctionName, symbolFinder } from './symbols.ts'
import type { RowKey } from './table.ts'

const SOURCE_PATH = /^(.*)\/(src\/(?:stack|node|lab|distributed|tools|features|entry)\/.*)$/
/** Files of Putnext that copy on behalf of their caller. */
const HELPERS = /^src\/stack\/(base\/|packet\/|streams\/mblk\/|checks\/calls\/|driver\/shim-memory)/
/** Files of Node that do so. */
const NODE_HELPERS = /^node:(buffer|fs|zlib|internal\/(fs\/(promises|read)|crypto\/|worker|event_target))/
/** Files of Node whose frames only pass on a call, partly for the profiler itself. */
const PASS_THROUGH = /^node:(internal\/)?async_/
/** The word in a path that names a module, such as `tcp`, `wire`, `socket` or `store`. */
const MODULE =
  /^src\/(?:stack\/(?:inet|module|driver)|node\/services|features\/(?:cluster|store|trust)\/service|\w+)\/([a-z\d]+)/

const TEXT = 'text for '

const UNATTRIBUTED: CopyOrigin = { kind: 'unattributed', name: 'unattributed', file: null, line: null }

interface Frame {
  readonly kind: 'program' | 'putnext' | 'node'
  readonly name: string
  readonly file: string
  readonly line: number
  /** For Putnext's own code, the path of its source within the package; else the same as `file`. */
  readonly source: string
}

function cached<Value>(compute: (key: string) => Value): (key: string) => Value {
  const known = new Map<string, Value>()
  return key => (known.has(key) ? known : known.set(key, compute(key))).get(key) as Value
}

const pathOf = (name: string): string => (name.startsWith('file:///') ? fileURLToPath(name) : name)

const isHelper = ({ kind, source }: Frame): boolean =>
  (kind === 'putnext' ? HELPERS : NODE_HELPERS).test(source)

/** @param helper - the function that the program called, if that is not `call` itself */
function nameThrough(helper: Frame | undefined, call: string): string {
  if (!helper?.name) return call
  if (call.startsWith(TEXT)) return TEXT + helper.name
  return helper.kind === 'putnext' || helper.file === 'node:buffer'
    ? helper.name
    : `${call} in ${helper.name}`
}

export class CopyOrigins {
  private readonly demangle: (symbol: string) => string
  private readonly symbolsOf = cached(symbolFinder)
  private readonly mapOf = cached(file => (isAbsolute(file) ? readSourceMap(file, readText(file)) : null))
  /** The program may use another copy of Putnext than the profiler's. */
  private readonly isPutnext = cached(root => /"name":\s*"putnext"/.test(readText(`${root}/package.json`)))
  private readonly exists = cached(existsSync)
  private readonly cache = new Map<string, CopyOrigin | null>()

  constructor(demangle: (symbol: string) => string) {
    this.demangle = demangle
  }

  /** @returns null for a row that counts no copies */
  get(key: RowKey): CopyOrigin | null {
    const text = key.join('\n')
    const origin = this.cache.get(text) ?? this.find(key)
    this.cache.set(text, origin)
    return origin
  }

  private find(key: RowKey): CopyOrigin | null {
    if (key[0] === 'script') return this.inScript(key[1], key.slice(2))
    if (key[0] === 'native' || key[0] === 'short') return this.inBinary(key[2], Number(key[1]))
    if (key[0] === 'within') return this.within(key[1], key.slice(2))
    return key[0] === 'unattributed' || key[0] === '' ? UNATTRIBUTED : null
  }

  private within(call: string, trace: readonly string[]): CopyOrigin {
    const { kind, name, file, line, calledFrom } = this.inScript(call, trace)
    const own = calledFrom ?? (kind === 'program' ? `${file}:${line}` : undefined)
    const rest = { kind: 'native', file: null, line: null } as const
    return own === undefined
      ? { ...rest, name: `further copies within ${call}` }
      : { ...rest, name: `further copies within ${name}`, calledFrom: own }
  }

  private inBinary(file: string, returnAddress: number): CopyOrigin {
    const symbol = this.symbolsOf(file)(returnAddress - 1)
    const name =
      symbol === null
        ? `functions without symbols in ${basename(file)}`
        : shortFunctionName(symbol.startsWith('_Z') ? this.demangle(symbol) : symbol)
    return { kind: 'native', name, file, line: null }
  }

  private inScript(call: string, trace: readonly string[]): CopyOrigin {
    const frames = trace.flatMap(text => this.parseFrame(text) ?? [])
    // A message was received for the line that listened, by whichever of Node's calls.
    const isReceived = call === RECEIVED_MESSAGE
    const at = Math.max(
      0,
      frames.findIndex(frame => (isReceived ? frame.kind !== 'node' : !isHelper(frame))),
    )
    if (frames[at] === undefined) return UNATTRIBUTED
    const { kind, name, file, line, source } = frames[at]
    if (kind === 'putnext') return { kind, name: `${MODULE.exec(source)?.[1]}: ${name || call}`, file, line }
    const origin = { kind, name: isReceived ? call : nameThrough(frames[at - 1], call), file, line }
    const own = frames.find(frame => frame.kind === 'program' && !frame.file.includes('/node_modules/'))
    return own === undefined || own === frames[at]
      ? origin
      : { ...origin, calledFrom: `${own.file}:${own.line}` }
  }

  private parseFrame(text: string): Frame | null {
    const [frame] = traceFrames(` ${text}`)
    if (!frame?.file || frame.file.endsWith(`/dist/${PRELOAD}`) || PASS_THROUGH.test(frame.file)) return null
    // The bundler appends a number to a name that a chunk has twice.
    const name = frame.name.replace(/^(Object|Module)\.|\$\d+| \[as .*/g, '')
    const mapped = this.inSource(frame.file, frame.line, frame.column)
    // A package may ship source maps without their sources.
    const { file, line } = this.exists(mapped.file) ? mapped : frame
    const [, root, path] = SOURCE_PATH.exec(mapped.file) ?? []
    if (root !== undefined && this.isPutnext(root))
      return { kind: 'putnext', name, file, line, source: path! }
    return { kind: file.startsWith('node:') ? 'node' : 'program', name, file, line, source: file }
  }

  private inSource(file: string, line: number, column: number): { file: string; line: number } {
    const [map, base] = this.mapOf(file) ?? []
    const entry = map?.findEntry(line - 1, column - 1)
    if (
      entry === undefined ||
      !('originalSource' in entry) ||
      !URL.canParse(entry.originalSource, base?.href)
    )
      return { file, line }
    return { file: pathOf(new URL(entry.originalSource, base).href), line: entry.originalLine + 1 }
  }
}

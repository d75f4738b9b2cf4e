/** Turns JavaScript into a function, and finds the place in the user's source for each place in that function. */
import { createHash } from 'node:crypto'
import type { SourceMap } from 'node:module'
import { isAbsolute } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { compileFunction } from 'node:vm'
import { readSourceMap } from '../../../stack/host/file/source-map.ts'
import type { TransformedCode } from '../options.ts'
import type { Untyped } from '../patches.ts'
import { isInPackage } from './resolve.ts'
import { type ModuleLink, rewrite, type TextEdit } from './rewrite.ts'

/** Lines and columns count from 0. */
export interface SourcePosition {
  readonly file: string
  readonly line: number
  readonly column: number
}

const COMMONJS_HEAD = 'return function (exports, require, module, __filename, __dirname) {'

/** Each distinct version of each file, the newest first, by the name that V8 has for them. */
export const scriptsByName = new Map<string, HostScript[]>()

export const lineStartsOf = (text: string): number[] => [
  0,
  ...Array.from(text.matchAll(/\r\n|[\n\r\u2028\u2029]/g), match => match.index + match[0].length),
]

const isDebugged = (): boolean => process.features.inspector && !!process.getBuiltinModule('inspector').url()

export class HostScript {
  readonly file: string
  /** The file's own text. */
  readonly source: string
  /** JavaScript from the file, or from its compiler. */
  readonly text: string
  /** True if `text` has other positions than `source`. */
  readonly isTransformed: boolean
  /** Only an ES module has links. */
  readonly links: readonly ModuleLink[] | undefined
  /** Names that an ES module exports; undefined if it has an `export *`. */
  readonly exported: readonly string[] | undefined
  readonly make: Untyped
  /** The text that V8 runs. Its first line is ours. */
  readonly code: string
  readonly headLength: number
  private readonly edits: readonly TextEdit[]
  private readonly inputMap: TransformedCode['map']
  private cache: { hash?: string; lineStarts?: number[]; map?: [SourceMap, URL] | null } = {}

  /** @param output - a string has the positions of `source` */
  constructor(file: string, source: string, output: string | TransformedCode, isModule: boolean) {
    const { code: text, map } = typeof output === 'string' ? { code: output, map: undefined } : output
    const rewritten =
      isModule || /\bimport\s*(?:\.\s*source\s*)?\(/.test(text) ? rewrite(text, isModule) : undefined
    const head = rewritten?.head ?? COMMONJS_HEAD
    this.file = file
    this.source = source
    this.text = text
    this.isTransformed = typeof output !== 'string'
    this.inputMap = map
    this.links = rewritten?.links
    this.exported = rewritten?.exported
    this.edits = rewritten?.edits ?? []
    this.headLength = head.length + 1
    // Tools for coverage would match a file: URL with the wrong text, and ignore a path. A debugger needs the URL.
    const name = isDebugged() ? pathToFileURL(file).href : file.replace(/[\s'"]/g, escape)
    this.code = `${head}\n${rewritten?.body ?? text}\n}\n//# sourceURL=${name}${this.mapForDebugger()}`
    const names = ['globalThis', 'global', '$$load', '$$self']
    this.make = compileFunction(this.code, names, { filename: file, lineOffset: -1 })
    const others = scriptsByName.get(name)?.filter(({ code }) => code !== this.code) ?? []
    scriptsByName.set(name, [this, ...others])
  }

  /** The same as `getScriptHash()` of a frame in this script. */
  get hash(): string {
    this.cache.hash ??= createHash('sha256').update(this.code).digest('hex')
    return this.cache.hash
  }

  /** Converts an offset in `code` to one in `text`. */
  textOffset(codeOffset: number): number {
    const offset = Math.max(0, codeOffset - this.headLength)
    const edit = this.edits.findLast(({ at }) => at <= offset)
    const moved = edit ? edit.from + Math.max(0, offset - edit.at - edit.length + 1) : offset
    return Math.min(moved, this.text.length)
  }

  /**
   * @param offset - in `text`
   * @returns undefined for code that a compiler added. `columnOffset` is the distance from the place that the map names.
   */
  locationOf(offset: number): (SourcePosition & { readonly columnOffset: number }) | undefined {
    this.cache.lineStarts ??= lineStartsOf(this.text)
    const line = this.cache.lineStarts.findLastIndex(start => start <= offset)
    const column = offset - this.cache.lineStarts[line]!
    const [map, base] = this.sourceMap() ?? []
    if (!map) return { file: this.file, line, column, columnOffset: 0 }
    const entry: Untyped = map.findEntry(line, column)
    if (entry.generatedLine !== line || entry.originalLine === undefined) return undefined
    const isOwn = this.isTransformed && map.payload.sources.length === 1
    const path = (map.payload.sourceRoot ?? '').replace(/[^/]$/, '$&/') + entry.originalSource
    const url = isAbsolute(path) ? pathToFileURL(path) : new URL(path, base)
    const file = isOwn ? this.file : url.protocol === 'file:' ? fileURLToPath(url) : url.href
    return {
      file,
      line: entry.originalLine,
      column: entry.originalColumn,
      columnOffset: column - entry.generatedColumn,
    }
  }

  /** Returns the source map, and the base of its paths. */
  sourceMap(): [SourceMap, URL] | null {
    if (this.cache.map !== undefined) return this.cache.map
    this.cache.map = readSourceMap(this.file, isInPackage(this.file) ? '' : this.text, this.inputMap)
    return this.cache.map
  }

  private mapForDebugger(): string {
    const payload = this.isTransformed && isDebugged() && this.sourceMap()?.[0].payload
    if (!payload) return ''
    const map = { ...payload, sources: [pathToFileURL(this.file).href] }
    return `\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(map)).toString('base64')}`
  }
}

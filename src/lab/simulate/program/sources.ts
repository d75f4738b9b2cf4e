/** Chooses how each file of a program becomes JavaScript. All starts of all hosts share the results. */
import { readFileSync, statSync } from 'node:fs'
import Module, { isBuiltin } from 'node:module'
import { isAbsolute } from 'node:path'
import { pathToFileURL } from 'node:url'
import { outsideIncarnations } from '../incarnation.ts'
import { type LoaderHooks, refuse, type TransformedCode } from '../options.ts'
import { compilerFor, compileTypeScript } from './compilers.ts'
import { isDeclaredModule, isTyped, type LoadingCall, resolveFile } from './resolve.ts'
import { instrumenter, isCompiledToCommon } from './runner-coverage.ts'
import { HostScript } from './script.ts'

/** Returns a string if the positions are those of `text`, and undefined to leave the file to another translator. */
type Translator = (text: string, file: string, isModule: boolean) => string | TransformedCode | undefined

const NO_COMPILER =
  'Enums, decorators and the like need a compiler: install typescript, @swc/core or esbuild, or set "transform".'

const scripts = new WeakMap<object, Map<string, { changedMs: number; script: HostScript | undefined }>>()
const programs = new WeakMap<LoaderHooks, Map<string, ProgramSources>>()

const asWritten: Translator = (text, file) => {
  if (file.endsWith('.json')) return `module.exports = JSON.parse(${JSON.stringify(text)})`
  return isTyped(file) ? Module.stripTypeScriptTypes(text, { sourceUrl: pathToFileURL(file).href }) : text
}

/** Without a compiler, the removal of types may still be enough for a file. */
const withAdvice: Translator = (text, file, isModule) => {
  try {
    compile(file, text, asWritten)
  } catch (error) {
    refuse(`${(error as Error).message}\n${NO_COMPILER}`)
  }
  return asWritten(text, file, isModule)
}

function compile(file: string, source: string, translator: Translator): HostScript | undefined {
  const isDeclared = isDeclaredModule(file)
  const output = translator(source, file, isDeclared)
  if (output === undefined) return undefined
  // ts-jest makes CommonJS of ES modules too.
  const isModule = isDeclared && (typeof output === 'string' || !isCompiledToCommon(output.code))
  try {
    return new HostScript(file, source, output, isModule)
  } catch (error) {
    if (isModule) throw error
    // As in Node, a text that is no valid CommonJS is an ES module.
    return new HostScript(file, source, output, true)
  }
}

/** Reads and compiles a file. The message of a compiler's error begins with the file's name. */
function translate(file: string, translator: Translator): HostScript | undefined {
  const source = new TextDecoder().decode(readFileSync(file)).replace(/^#!/, '//')
  try {
    return compile(file, source, translator)
  } catch (error) {
    throw Object.assign(error as Error, { message: `${file}: ${(error as Error).message}` })
  }
}

/** @param key - the function whose results may be used again */
function cached(file: string, translator: Translator, key: object = translator): HostScript | undefined {
  const known = scripts.getOrInsertComputed(key, () => new Map())
  const changedMs = statSync(file).ctimeMs
  if (known.get(file)?.changedMs !== changedMs)
    known.set(file, { changedMs, script: translate(file, translator) })
  return known.get(file)!.script
}

/** Returns true for a file that only a compiler can make work. Adds the TypeScript that it imports to `files`. */
function needsCompiler(file: string, files: Set<string>, find: (name: string) => string): boolean {
  try {
    const { links = [], text } = cached(file, asWritten)!
    const usesCommon = /\b(?:__dirname|__filename|require\()/.test(text) && !text.includes('import.meta')
    if (links.length > 0 && usesCommon && !isDeclaredModule(file)) return true
    return links.some(({ specifier, names }) => {
      const other = find(specifier)
      if (!isTyped(other)) return false
      files.add(other)
      const { exported } = cached(other, asWritten)!
      return exported && names !== 'all' && names.some(([, name]) => name && !exported.includes(name))
    })
  } catch {
    return true
  }
}

/** The files of one program, during one call of `simulate`. */
export class ProgramSources {
  private readonly hooks: LoaderHooks
  private readonly isCompiled = new Map<string, boolean>()
  private readonly canCompile = new Map<string, boolean>()
  private readonly resolved = new Map<string, string>()

  static forProgram(main: string, hooks: LoaderHooks): ProgramSources {
    const byMain = programs.getOrInsertComputed(hooks, () => new Map())
    return byMain.getOrInsertComputed(main, () => new ProgramSources(hooks))
  }

  private constructor(hooks: LoaderHooks) {
    this.hooks = hooks
  }

  resolve(name: string, from: string, call: LoadingCall): string {
    return this.resolved.getOrInsertComputed(`${call}\0${from}\0${name}`, () =>
      outsideIncarnations(() => {
        try {
          return this.find(name, from, call, this.isCompiled.get(from) === true)
        } catch (error) {
          if (!isTyped(from)) throw error
          return this.find(name, from, call, true)
        }
      }),
    )
  }

  scriptOf(file: string): HostScript {
    return outsideIncarnations(
      () => this.transformed(file) ?? this.instrumented(file) ?? cached(file, this.translatorOf(file))!,
    )
  }

  private instrumented(file: string): HostScript | undefined {
    const translator = instrumenter()
    return translator && cached(file, translator)
  }

  private translatorOf(file: string): Translator {
    if (!this.usesCompiler(file)) return asWritten
    return this.canCompile.getOrInsertComputed(file, () => compilerFor(file) !== undefined)
      ? compileTypeScript
      : withAdvice
  }

  private find(written: string, from: string, call: LoadingCall, isCompiled: boolean): string {
    const name = this.hooks.resolve?.(written, from) ?? written
    if (typeof name !== 'string') refuse(`the option "resolve" must return a string at once, for ${written}`)
    if (isBuiltin(name)) return name.replace(/^(?:node:)?/, 'node:')
    return resolveFile(name, from, name !== written && isAbsolute(name) ? 'import' : call, isCompiled)
  }

  private transformed(file: string): HostScript | undefined {
    const { transform } = this.hooks
    if (!transform) return undefined
    const translator: Translator = text => {
      const output = transform(text, file) ?? undefined
      if (output === undefined || output === text) return isTyped(file) ? undefined : output
      if (typeof output === 'string') return { code: output }
      return typeof output.code === 'string'
        ? output
        : refuse('the option "transform" must return code at once')
    }
    return cached(file, translator, transform)
  }

  /**
   * A compiler changes the format of modules and the meaning of fields, so TypeScript files that import each other
   * are treated alike: all are compiled if one of them needs it. Otherwise they only lose their types, as in Node.
   */
  private usesCompiler(first: string): boolean {
    if (!isTyped(first)) return false
    if (this.isCompiled.has(first)) return this.isCompiled.get(first)!
    const files = new Set([first])
    const isNeeded = (file: string): boolean =>
      !this.transformed(file) && needsCompiler(file, files, name => this.find(name, file, 'import', false))
    let isCompiled = [...this.isCompiled.values()].includes(true)
    for (const file of files) isCompiled ||= isNeeded(file)
    for (const file of files) if (!this.isCompiled.has(file)) this.isCompiled.set(file, isCompiled)
    return isCompiled
  }
}

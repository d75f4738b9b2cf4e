/** Compiles TypeScript that needs more than the removal of its types, with the project's own compiler. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join, parse } from 'node:path'
import { attempt } from '../../../node/base/attempt.ts'
import type { TransformedCode } from '../options.ts'
import type { Untyped } from '../patches.ts'
import { configAbove, isFile } from './tsconfig.ts'

interface CompilerJob {
  readonly text: string
  readonly file: string
  readonly isModule: boolean
  /** The `compilerOptions`. */
  readonly options: Untyped
}

/** Most time for one run of TypeScript 7, in ms. */
const TSC_MS_MAX = 120_000
const MAPS = {
  sourceMap: true,
  inlineSourceMap: false,
  inlineSources: false,
  sourceRoot: null,
  mapRoot: null,
}

function withTypeScript(ts: Untyped, { text, file, isModule, options }: CompilerJob): TransformedCode {
  if (!ts.transpileModule) return withTsc({ text, file, isModule, options })
  // Only Node's formats keep `import()` in CommonJS. Without the disk, the ending has to choose between them.
  const isForNode = /^node/i.test(options.module) && !file.endsWith('x')
  const module = isForNode ? options.module : isModule ? 'esnext' : 'commonjs'
  const fileName = isForNode ? file.replace(/[cm]?ts$/, isModule ? 'mts' : 'cts') : file
  const compilerOptions = ts.convertCompilerOptionsFromJson({ ...options, ...MAPS, module }, '.').options
  const output = ts.transpileModule(text, { fileName, compilerOptions, reportDiagnostics: true })
  const diagnostic = output.diagnostics.find((one: Untyped) => one.file)
  if (!diagnostic) return { code: output.outputText, map: output.sourceMapText }
  const { line, character } = diagnostic.file.getLineAndCharacterOfPosition(diagnostic.start)
  const message = ts.flattenDiagnosticMessageText(diagnostic.messageText, '\n')
  throw new SyntaxError(`${message} (${line + 1}:${character + 1})`)
}

/** Output of TypeScript 7, which emits a file together with all that it imports. */
const emitted = new Map<string, TransformedCode & { readonly changedMs: number }>()

/** TypeScript 7 has no interface for emitting, so this runs its command. */
function withTsc({ file, isModule, options }: CompilerJob): TransformedCode {
  if (emitted.get(file)?.changedMs === statSync(file).ctimeMs) return emitted.get(file)!
  const folder = mkdtempSync(join(tmpdir(), 'putnext-tsc-'))
  const [rootDir, outDir] = [parse(file).root, join(folder, 'out')]
  const format = isModule ? 'esnext' : 'commonjs'
  const compilerOptions = {
    ...MAPS,
    ...{ noEmit: false, noEmitOnError: false, emitDeclarationOnly: false, noCheck: true, types: [] },
    ...{ composite: false, incremental: false, declaration: false, declarationMap: false },
    ...{ rootDir, outDir, target: options.target, preserveConstEnums: true, isolatedModules: true },
    module: /^node/i.test(options.module) ? options.module : format,
  }
  try {
    const config = { extends: configAbove(file).file, compilerOptions, files: [file], include: [] }
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config))
    const tsc = join(dirname(createRequire(file).resolve('typescript/package.json')), 'bin', 'tsc')
    const env = { ...process.env, NODE_V8_COVERAGE: '' }
    const run = spawnSync(process.execPath, [tsc, '-p', folder], { env, timeout: TSC_MS_MAX })
    const output = `${run.error ?? ''}${run.stdout}${run.stderr}`
    // The numbers from 1000 to 1999 are errors of syntax.
    if (run.error || /error TS1\d{3}:/.test(output)) throw new SyntaxError(output)
    emitted.delete(file)
    for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      const output = join(folder, name)
      if (!isFile(`${output}.map`)) continue
      const map = readFileSync(`${output}.map`, 'utf8')
      const source = join(dirname(output), JSON.parse(map).sources[0])
      emitted.set(source, { code: readFileSync(output, 'utf8'), map, changedMs: statSync(source).ctimeMs })
    }
    if (!emitted.has(file)) throw new Error(`tsc emitted nothing. ${output}`)
    return emitted.get(file)!
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

function withSwc(swc: Untyped, { text, file, isModule, options }: CompilerJob): TransformedCode {
  const transform = {
    legacyDecorator: options.experimentalDecorators,
    decoratorVersion: options.experimentalDecorators ? undefined : '2022-03',
    decoratorMetadata: options.emitDecoratorMetadata,
    useDefineForClassFields: options.useDefineForClassFields ?? options.target === 'es2022',
    verbatimModuleSyntax: options.verbatimModuleSyntax,
  }
  const parser = { syntax: 'typescript', decorators: true, tsx: file.endsWith('x') }
  const jsc = { parser, transform, target: 'es2022', keepClassNames: true }
  const module = { type: isModule ? 'es6' : 'commonjs' }
  return swc.transformSync(text, { filename: file, swcrc: false, sourceMaps: true, jsc, module })
}

function withEsbuild(esbuild: Untyped, { text, file, isModule, options }: CompilerJob): TransformedCode {
  const { baseUrl, paths, ...compilerOptions } = options
  const output = esbuild.transformSync(text, {
    loader: file.endsWith('x') ? 'tsx' : 'ts',
    format: isModule ? 'esm' : 'cjs',
    target: 'es2022',
    sourcefile: file,
    sourcemap: true,
    logLevel: 'silent',
    tsconfigRaw: { compilerOptions },
  })
  if (options.emitDecoratorMetadata && output.code.includes('__decorateClass('))
    throw new Error('esbuild cannot honour emitDecoratorMetadata: npm install --save-dev typescript')
  return output
}

/** Compilers by package, in order of preference. */
const COMPILERS = { typescript: withTypeScript, '@swc/core': withSwc, esbuild: withEsbuild }

const isInstalled = (name: string, file: string): boolean =>
  Boolean(attempt(() => createRequire(file).resolve(name)))

export const compilerFor = (file: string) =>
  Object.entries(COMPILERS).find(([name]) => isInstalled(name, file))

/** @param isModule - true if Node would load the output as an ES module in any case */
export function compileTypeScript(text: string, file: string, isModule: boolean): TransformedCode {
  const [name, compile] = compilerFor(file)!
  const { options } = configAbove(file)
  const isCommon = /^(commonjs|node)/i.test(options['module']) && !/\bimport\.meta\b/.test(text)
  // Node lacks the syntax of later targets, such as decorators.
  const target = /^es(6|201\d|202[01])$/i.test(options['target']) ? options['target'] : 'es2022'
  isModule ||= !isCommon && !file.endsWith('.cts')
  return compile(createRequire(file)(name), { text, file, isModule, options: { ...options, target } })
}

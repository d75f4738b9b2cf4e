/** The one compiled form in dist/, and the plan of its chunks. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { Script } from 'node:vm'
import { parseSync } from 'rolldown/utils'
import { describe, expect, it } from 'vitest'
import { sourcesOf } from '../../scripts/measure/lib/loaded-code.mjs'
import { bindNames, linkedNames, RUN_ONCE } from '../../scripts/project/build/bind.mjs'
import { planChunks } from '../../scripts/project/build/chunks.mjs'
import { readGraph } from '../../scripts/project/build/code.mjs'
import {
  buildInputs,
  CACHED_PROGRAMS,
  PROGRAMS,
  URGENT,
  URGENT_RUNS,
  WITH_EFFECTS,
} from '../../scripts/project/build/inputs.mjs'
import { filesUnder } from '../../scripts/project/check/source-text.mjs'
import { asScript } from '../../src/entry/start/as-script.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ROOT } from './tree.ts'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const reason = existsSync(join(ROOT, 'dist/index.js')) ? '' : 'dist is not built'

describe('the inputs of the build', () => {
  it('are all sources', () => {
    const paths = [
      ...Object.values(buildInputs(`${ROOT}/`)),
      ...URGENT,
      ...URGENT_RUNS.flat(),
      ...WITH_EFFECTS,
    ]
    expect(paths.filter(path => !existsSync(join(ROOT, path)))).toEqual([])
  })

  // A test that looks for a file that is never built would be skipped for ever.
  it('have every file of dist/ that something names', () => {
    const named = ['src', 'test', 'scripts', 'docs']
      .flatMap(folder => filesUnder(ROOT, folder, /\.(ts|mjs|md)$/))
      .filter(path => !/^test\/(project|released\/(\d|last))/.test(path))
      .flatMap(path => [...read(path).matchAll(/(?:(?<![\w-])dist\/|compiledFile\(')([\w/-]+)\.js\b/g)])
      .map(([, name]) => name!)
    expect(named).toContain('node/guard/main')
    const inputs = buildInputs(`${ROOT}/`)
    expect(named.filter(name => !(name in inputs))).toEqual([])
  })

  it('find files from the root of the package only, since the build moves their code', () => {
    const finders = filesUnder(ROOT, 'src', /(?<!\.test)\.ts$/).filter(path =>
      /(?:URL|register)\([^)]*(?:import\.meta\.url|CODE_URL)/.test(read(path)),
    )
    expect(finders).toEqual(['src/stack/host/package-path.ts'])
  })

  // A missing name fails the whole chunk, before any code can say that it needs Node.
  it('import no name of node:module that Bun or Deno lacks', () => {
    const lacking = /\b(?:registerHooks|stripTypeScriptTypes|flushCompileCache)\b[^{}]*\} from 'node:module'/
    const sources = filesUnder(ROOT, 'src', /(?<!\.test)\.ts$/)
    expect(sources.filter(path => lacking.test(read(path)))).toEqual([])
  })
})

describe.skipIf(reason !== '')(titleWithSkipReason('the compiled form', reason), () => {
  const importsOf = (path: string, pattern: RegExp): string[] =>
    [...read(path).matchAll(pattern)].map(([, to]) =>
      to!.startsWith('.') ? posix.join(posix.dirname(path), to!) : to!,
    )
  const loadedBy = (path: string): string[] => {
    const loaded = new Set([path])
    for (const one of loaded)
      if (one.startsWith('dist/'))
        for (const next of importsOf(one, /^(?:import|export) (?:.* from )?"(.*)";/gm)) loaded.add(next)
    return [...loaded]
  }

  it('has each module once', () => {
    const sources = filesUnder(ROOT, 'dist', /\.js\.map$/).flatMap(path =>
      (JSON.parse(read(path)).sources as string[]).map(source => posix.join(posix.dirname(path), source)),
    )
    expect(sources).toEqual(
      expect.arrayContaining(['src/stack/streams/stream.ts', ...Object.values(PROGRAMS)]),
    )
    expect(sources.length).toBe(new Set(sources).size)
  })

  it('can load every file that it imports later, whatever else shares that file', () => {
    // A processor's entry file imports its program, which runs only in a worker thread.
    const lazy = filesUnder(ROOT, 'dist', /\.js$/)
      .filter(path => path !== 'dist/node/processors/thread.js')
      .flatMap(path => importsOf(path, /\bimport\("(\..*?)"\)/g))
    expect(lazy.length).toBeGreaterThan(100)
    const others = Object.keys(buildInputs(`${ROOT}/`)).map(name => `dist/${name}.js`)
    const programs = Object.keys(PROGRAMS).map(name => `dist/${name}.js`)
    const paths = [...new Set([...lazy, ...others])].filter(path => !programs.includes(path))
    const args = ['--input-type=module', '--eval', paths.map(path => `import './${path}'`).join('\n')]
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' })
    expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: '', stderr: '' })
  })

  it('becomes scripts in which all that a parser finds is rewritten, and nothing else', () => {
    const programs = ['cli/run-process', ...CACHED_PROGRAMS.map(name => `${name}.run`)].map(
      name => `dist/${name}.js`,
    )
    const left: string[] = []
    for (const path of [...filesUnder(ROOT, 'dist/chunks', /\.js$/), ...programs]) {
      const code = read(path)
      const { imports, script } = asScript(code, programs.includes(path)) ?? {}
      if (script === undefined) {
        left.push(path)
        continue
      }
      const before = parseSync('chunk.mjs', code).module
      const sources = [...before.staticImports, ...before.staticExports.flatMap(one => one.entries)]
      expect(new Set(imports), path).toEqual(new Set(sources.flatMap(one => one.moduleRequest?.value ?? [])))
      // If this fails, a text in the sources looks like `import(name)` or `import.meta.url`. Write it in another way.
      expect(script.split('$later(').length - 1, path).toBe(before.dynamicImports.length)
      expect(script.split('$importMeta.url').length - 1, path).toBe(before.importMetas.length)
      expect(parseSync('chunk.js', script).module.dynamicImports, path).toEqual([])
      expect(script.split('\n').length, path).toBe(code.split('\n').length + 1)
      new Script(script, { filename: path })
    }
    // It waits at its top level. The command does not load it.
    expect(left).toEqual([expect.stringContaining('/entry.commands-')])
  })

  it('exports at each entry point the names of its source, and no others', async () => {
    const describe = async (path: string): Promise<string[]> =>
      Object.entries(await import(join(ROOT, path)))
        .map(([key, value]) => (typeof value === 'function' ? `${key} ${value.name}` : key))
        .sort()
    for (const entry of Object.values<{ default?: string; types: string }>(
      JSON.parse(read('package.json')).exports,
    ))
      if (entry.default !== undefined)
        expect(await describe(entry.default)).toEqual(
          await describe(entry.types.replace(/dist(.*)d\.ts$/, 'src$1ts')),
        )
  })

  const packagesIn = (path: string): string[] =>
    sourcesOf(join(ROOT, path)).flatMap(
      source => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(source)?.[1] ?? [],
    )

  it.each(['inet/index', 'streams/index', 'cli/run-process', 'ipc/program/preload'])(
    'loads no package for %s',
    name => {
      const loaded = loadedBy(`dist/${name}.js`)
      expect(loaded.length).toBeGreaterThan(1)
      expect(loaded.filter(one => !/^(dist\/|node:)/.test(one))).toEqual([])
      expect(loaded.flatMap(packagesIn)).toEqual([])
    },
  )

  it('has the licence of a package in each file with its code', () => {
    const found = filesUnder(ROOT, 'dist', /\.js$/).flatMap(path =>
      [...new Set(packagesIn(path))].map(name => {
        expect(read(path), path).toMatch(new RegExp(`^/\\*! ${name}\n[^*]*Copyright`, 'm'))
        return name
      }),
    )
    const forAsn1 = ['asn1-csr', 'asn1-schema', 'asn1-x509', 'utils'].map(name => `@peculiar/${name}`)
    const forText = ['csv-parse', 'csv-stringify', 'get-east-asian-width']
    const parser = ['acorn', 'acorn-import-phases', 'acorn-walk']
    expect(new Set(found)).toEqual(
      new Set([
        '@noble/hashes',
        ...forAsn1,
        ...parser,
        ...forText,
        'asn1js',
        'modern-tar',
        'valibot',
        'ws',
        'yaml',
      ]),
    )
  })

  it('has source maps that lead to the line of an error', () => {
    const program = `import { Stream } from 'putnext/streams'; Stream.open(null, { name: 'x' })`
    const args = ['--enable-source-maps', '--input-type=module', '--eval', program]
    const { stderr } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' })
    const line = Number(/at .*src\/stack\/streams\/stream\.ts:(\d+)/.exec(stderr)?.[1])
    expect(read('src/stack/streams/stream.ts').split('\n')[line - 1], stderr).toContain(
      'is a module, not a driver',
    )
  })
})

describe('the names of a chunk', () => {
  const body = 'const text = `\nimport { x } from "./x.js";\nexport { x };\n`;\n'

  it('become constants, and all other lines stay', () => {
    expect(bindNames(`import { a, b as c } from "./d.js";\n${body}export { text, a as e, c };\n`)).toBe(
      'import * as $_0 from "./d.js"; const {a,b:c}=$_0;\n' +
        `const $chunk = ${RUN_ONCE}((function () { ${body}return { __proto__: null, text, e: a, c }; }), import.meta.url); ` +
        'export const { text } = $chunk; const { e: $out0, c: $out1 } = $chunk; export { $out0 as e, $out1 as c };\n',
    )
  })

  it('are exports only if an entry point or an import() needs them', () => {
    const files = Object.entries({
      'index.js': 'export { a as first } from "./chunks/a.js";\n',
      'chunks/a.js': 'const a = 1, b = 2;\nexport { a, b };\n',
      'chunks/c.js': 'import { b } from "./a.js";\nconst c = () => import("./d.js");\nexport { c };\n',
      'chunks/d.js': 'const d = 4;\nexport { d };\n',
    }).map(([fileName, code]) => ({ fileName, code, isEntry: fileName === 'index.js' }))
    const [, a, c, d] = files.map(({ code, fileName }) => bindNames(code, fileName, linkedNames(files)))
    expect(a).toContain('export const { a } = $chunk; const {  } = $chunk; export { $chunk };')
    expect(c).toContain('const {b}=$_0.$chunk??$_0;')
    expect(d).toContain('export const { d } = $chunk; const {  } = $chunk; export {  };')
  })

  it('are listed only once in its script', () => {
    const { script } = asScript(bindNames('const once = 1;\nexport { once as only };\n'), false)!
    expect(script.match(/only/g)).toHaveLength(1)
  })

  it('cannot be variables', () => {
    expect(() => bindNames('let count = 0;\nexport { count };\n')).toThrow('the variable count')
  })
})

describe('the plan of chunks', () => {
  type Sketch = { imports?: string[]; bytes?: number; isCostly?: boolean }
  /** Names in capitals are inputs, which share no file. */
  function plan(sketches: Record<string, Sketch>, urgent: string[] = [], runs: string[][] = []): string[] {
    const inputs = Object.keys(sketches).filter(name => /^[A-Z]/.test(name))
    const graph = new Map(
      Object.entries(sketches).map(([name, sketch]) => [
        name,
        {
          bytes: 100,
          imports: [],
          lazyImports: [],
          isCostly: false,
          isAlone: inputs.includes(name),
          ...sketch,
        },
      ]),
    )
    return planChunks(graph, inputs, urgent, runs)
      .map(modules => modules.sort().join('+'))
      .sort()
  }
  const USERS = { A: { imports: ['shared'] }, B: { imports: ['shared', 'extra'] }, shared: {} }

  it('joins a module to another that its users load too', () => {
    expect(plan({ ...USERS, extra: { bytes: 100_000 } })).toEqual(['extra+shared'])
  })

  it('spares an urgent user a large module', () => {
    expect(plan({ ...USERS, extra: { bytes: 100_000 } }, ['A'])).toEqual(['extra', 'shared'])
  })

  it('spares a run what none of its users needs, but not what one of them does', () => {
    const sketches = { ...USERS, extra: { bytes: 100_000 } }
    expect(plan(sketches, [], [['A']])).toEqual(['extra', 'shared'])
    expect(plan(sketches, [], [['A', 'B']])).toEqual(['extra+shared'])
  })

  it('spares every user a costly module, also behind another one', () => {
    const sketches = { ...USERS, extra: { imports: ['costly'] }, costly: { isCostly: true } }
    expect(plan(sketches)).toEqual(['costly+extra', 'shared'])
  })

  /** Whether a user loads a module of Node that only another user needs. */
  function isLoadedWithoutNeed(builtin: string): boolean {
    const imports: Record<string, string[]> = {
      '/A': ['/shared'],
      '/B': ['/shared', '/extra'],
      '/extra': [builtin],
    }
    const bundler = { getModuleInfo: (id: string) => ({ code: '', importedIds: imports[id] }) }
    const inputs = ['/A', '/B']
    const chunks = planChunks(readGraph(bundler as never, inputs, [], []), inputs, [])
    return chunks.some(modules => modules.includes('/shared') && modules.includes('/extra'))
  }

  it.each(['child_process', 'cluster', 'dgram', 'dns', 'dns/promises', 'https', 'test', 'tls'])(
    'spares every user node:%s, where another module of Node would be joined',
    name => {
      expect(isLoadedWithoutNeed('node:zlib')).toBe(true)
      expect(isLoadedWithoutNeed(`node:${name}`)).toBe(false)
    },
  )

  it('makes no circle', () => {
    const sketches = {
      A: { imports: ['top'] },
      top: { imports: ['B'] },
      B: { imports: ['bottom'] },
      bottom: {},
    }
    expect(plan(sketches)).toEqual(['bottom', 'top'])
  })
})

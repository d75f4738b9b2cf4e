// Compiles src/ to dist/ in one run of the bundler. Every program, thread and user's module shares this one copy of the code.

import { chmodSync, readFileSync } from 'node:fs'
import { basename, isAbsolute, join, relative, sep } from 'node:path'
import { build } from 'rolldown'
import { bindNames, linkedNames } from './bind.mjs'
import { planChunks } from './chunks.mjs'
import { writeEntryFiles, writeStarter } from './entry-files.mjs'
import { buildInputs, CACHED_PROGRAMS, PROGRAMS, URGENT, URGENT_RUNS, WITH_EFFECTS } from './inputs.mjs'

/** @typedef {import('./chunks.mjs').SourceModule} SourceModule */

/**
 * Packages whose code lies in the chunks, each with the file of its licence. As packages, `yaml` and those for ASN.1 are about 80
 * files to load each, and most of the others is not used.
 */
const BUNDLED = new Map([
  ['@noble/hashes', 'LICENSE'],
  ['@peculiar/asn1-csr', 'LICENSE'],
  ['@peculiar/asn1-schema', 'LICENSE'],
  ['@peculiar/asn1-x509', 'LICENSE'],
  ['@peculiar/utils', 'LICENSE'],
  ['acorn', 'LICENSE'],
  ['acorn-import-phases', 'LICENSE'],
  ['acorn-walk', 'LICENSE'],
  ['asn1js', 'LICENSE'],
  ['csv-parse', 'LICENSE'],
  ['csv-stringify', 'LICENSE'],
  ['get-east-asian-width', 'license'],
  ['modern-tar', 'LICENSE'],
  ['valibot', 'LICENSE.md'],
  ['ws', 'LICENSE'],
  ['yaml', 'LICENSE'],
])
const FOLDERS = [...BUNDLED.keys()].map(name => ({ name, folder: join(sep, 'node_modules', name, sep) }))
/** @param {string} id @returns {string | undefined} the name of the bundled package that has this file */
const packageOf = id => FOLDERS.find(({ folder }) => id.includes(folder))?.name
/** These modules are in no planned chunk, so the bundler puts them into the one file that imports them. */
const START = join(sep, 'src/entry/start', sep)
/** Modules of Node that cost next to nothing to load. */
const CHEAP = /^(node:)?(buffer|events|fs|module|os|path|process|timers\/promises|url|util|util\/types)$/
/**
 * These are never loaded without need: they change the process, or take long. An import of `tls` reads all root
 * certificates, and `dns` captures functions that the preload of `putnext run` must replace first.
 */
const COSTLY_BUILTINS = 'child_process cluster dgram dns dns/promises https test tls'
  .split(' ')
  .map(name => `node:${name}`)
/** Any other module of Node takes about as long to load as so many bytes of our code. */
const BUILTIN_BYTES = 40_000
/** A file that only passes on names of one chunk, unchanged. */
const GO_BETWEEN = /^export \{ [\w$]+(?:, [\w$]+)* \} from "\.\/([^"]+)";\s*$/
/** The bundler imports its helpers even into files that use none. */
const UNUSED_HELPERS = /^import "[^"]*\/rolldown-runtime-[^"]*";/
const LAZILY_IMPORTED = /(?<=import\("[./]+(?:chunks\/)?)[^"/]+(?="\))/g

/**
 * @param {import('rolldown').PluginContext} bundler
 * @param {readonly string[]} inputs
 * @param {readonly string[]} programs
 * @param {readonly string[]} withEffects
 */
export function readGraph(bundler, inputs, programs, withEffects) {
  /** @type {Map<string, SourceModule>} */
  const graph = new Map()
  const ids = new Set(inputs)
  for (const id of ids) {
    // The id of a helper for newer syntax, such as `using`, begins with a zero byte.
    const own = isAbsolute(id) || id.startsWith('\0') ? bundler.getModuleInfo(id) : null
    const imports = (own?.importedIds ?? []).filter(one => !CHEAP.test(one))
    const lazyImports = (own?.dynamicallyImportedIds ?? []).filter(isAbsolute)
    const isProgram = programs.includes(id)
    const isPackage = own === null ? /^(?!node:|\0)/.test(id) : packageOf(id) !== undefined
    graph.set(id, {
      bytes: own?.code?.length ?? BUILTIN_BYTES,
      imports,
      lazyImports,
      isAlone: own === null || isProgram || id.includes(START),
      isCostly: isProgram || isPackage || COSTLY_BUILTINS.includes(id) || withEffects.includes(id),
    })
    for (const next of [...imports, ...lazyImports]) ids.add(next)
  }
  return graph
}

/**
 * @param {ReadonlyMap<string, SourceModule>} graph
 * @param {readonly string[]} inputs
 * @param {string} sources the folder src/
 * @returns {Map<string, string>} the chunk of each module, named after its largest one
 */
function nameChunks(graph, inputs, sources) {
  const bytesOf = (/** @type {string} */ id) => graph.get(id)?.bytes ?? 0
  const idsOf = (/** @type {readonly string[]} */ paths) => paths.map(path => join(sources, '..', path))
  return new Map(
    planChunks(graph, inputs, idsOf(URGENT), URGENT_RUNS.map(idsOf)).flatMap(modules => {
      // Stack traces show the name of a chunk, so it comes from our own code if possible.
      const own = modules.filter(id => id.startsWith(sources))
      const largest = (own.length > 0 ? own : modules).reduce((a, b) => (bytesOf(b) > bytesOf(a) ? b : a))
      const path = packageOf(largest) ? largest.replace(/^.*node_modules./, '') : relative(sources, largest)
      const name = path.replace(/\.\w+$/, '').replace(/[/\\]/g, '.')
      return modules.map(id => [id, name])
    }),
  )
}

/**
 * The bundler gives each target of an `import()` a file of its own, even if its code lies in a chunk. This imports the chunk instead.
 * @param {import('rolldown').OutputBundle} files
 */
function dropGoBetweens(files) {
  /** @type {Map<string, string>} */
  const targets = new Map()
  for (const [path, file] of Object.entries(files)) {
    const target = file.type === 'chunk' && !file.isEntry && GO_BETWEEN.exec(file.code)?.[1]
    if (!target) continue
    targets.set(basename(path), target)
    delete files[path]
  }
  for (const file of Object.values(files))
    if (file.type === 'chunk' && file.dynamicImports.length > 0)
      file.code = file.code.replace(LAZILY_IMPORTED, name => targets.get(name) ?? name)
}

/** Puts the licences of the packages in a chunk behind its code, so that source maps hold. @param {import('rolldown').OutputChunk} file @param {string} root */
function addLicences(file, root) {
  const packages = new Set(file.moduleIds.map(packageOf))
  for (const [name, licence] of BUNDLED) {
    if (!packages.has(name)) continue
    const text = readFileSync(join(root, 'node_modules', name, licence), 'utf8')
    file.code = file.code.replace(/(?=\/\/# sourceMappingURL=\S+\s*$)|$/, () => `/*! ${name}\n${text}*/\n`)
  }
}

/**
 * Fills in the facts that the code needs after a user's bundler has moved it: see src/stack/host/package-path.ts.
 * @param {import('rolldown').OutputChunk} file @param {string} version of the package
 */
function fillMarks(file, version) {
  file.code = file.code.replaceAll('%OWN_CHUNK%', file.fileName).replaceAll('%PACKAGE_VERSION%', version)
}

/** @param {string} root of the package, ending in a slash */
export async function buildCode(root) {
  const sources = join(root, 'src')
  const { version } = JSON.parse(readFileSync(`${root}package.json`, 'utf8'))
  const sourceOf = (/** @type {string} */ path) => join(root, path)
  const input = Object.fromEntries(
    Object.entries(buildInputs(root)).map(([name, path]) => [
      CACHED_PROGRAMS.includes(name) ? `${name}.run` : name,
      sourceOf(path),
    ]),
  )
  const inputs = Object.values(input)
  const programs = Object.values(PROGRAMS).map(sourceOf)
  const withEffects = WITH_EFFECTS.map(sourceOf)
  /** @type {Map<string, string>} */
  let chunkOf = new Map()
  const { output } = await build({
    cwd: root,
    input,
    platform: 'node',
    // Other packages stay what they are.
    external: id => !isAbsolute(id) && !packageOf(join(sep, 'node_modules', id, sep)) && !/^[.\0]/.test(id),
    // The package's build for Node is CommonJS, from which the bundler cannot drop unused code.
    resolve: { alias: { yaml: join(root, 'node_modules/yaml/browser/index.js') } },
    preserveEntrySignatures: 'allow-extension',
    // Without these, `ws` looks for optional native packages.
    transform: {
      target: 'node26',
      define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
    },
    // V8 loads and checks an imported constant at each use, and headers are read and written with hundreds of them.
    optimization: { inlineConst: { mode: 'all', pass: 3 } },
    // The source maps name the source of each line, so no comment has to.
    experimental: { attachDebugInfo: 'none' },
    checks: { ineffectiveDynamicImport: false, pluginTimings: false },
    plugins: [
      {
        // For `require`, the bundler would add a helper that runs at every start, and fails in a user's CommonJS bundle.
        name: 'builtins',
        transform: {
          filter: { id: /node_modules.ws.lib/ },
          handler: code => ({
            code: code.replace(/\brequire(?=\('\w)/g, 'process.getBuiltinModule'),
            map: null,
          }),
        },
      },
      {
        name: 'chunks',
        buildEnd(error) {
          if (!error) chunkOf = nameChunks(readGraph(this, inputs, programs, withEffects), inputs, sources)
        },
        generateBundle(_, files) {
          const linked = linkedNames(Object.values(files).filter(file => file.type === 'chunk'))
          dropGoBetweens(files)
          for (const file of Object.values(files)) {
            if (file.type !== 'chunk') continue
            file.code = file.isEntry
              ? file.code.replace(UNUSED_HELPERS, '')
              : bindNames(file.code, file.fileName, linked)
            fillMarks(file, version)
            addLicences(file, root)
          }
        },
      },
    ],
    output: {
      dir: `${root}dist`,
      chunkFileNames: 'chunks/[name]-[hash].js',
      sourcemap: true,
      sourcemapExcludeSources: true,
      comments: false,
      keepNames: true,
      minifyInternalExports: false,
      codeSplitting: {
        includeDependenciesRecursively: false,
        groups: [{ debugName: 'planned', name: id => chunkOf.get(id) ?? null }],
      },
    },
  })
  for (const file of output)
    if (file.type === 'chunk' && file.fileName === 'simulate/index.js')
      writeEntryFiles(`${root}dist/simulate`, file.exports)
  for (const name of CACHED_PROGRAMS) writeStarter(`${root}dist`, name)
  chmodSync(`${root}dist/cli/main.js`, 0o755)
}

// Writes the type declarations of the entry points into dist/. The compiler leaves out what is marked as internal, and
// the bundler keeps of the rest what an export needs.

import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, posix } from 'node:path'
import { promisify } from 'node:util'
import { COMPILER_ENVIRONMENT } from './compiler.mjs'
import { buildInputs } from './inputs.mjs'

const IMPORTED = /(?:\bfrom|\bimport|\bimport\()\s*['"](\.[^'"]+)\.[jt]s['"]/g

/** @param {string} path of declarations @param {string} specifier in them, without its ending */
const declarationsAt = (path, specifier) => posix.join(posix.dirname(path), `${specifier}.d.ts`)

/**
 * The declarations that users of the package may need, from those of its entry points on.
 * @param {readonly string[]} entries as `dist/index.d.ts`
 * @param {(path: string) => string} read
 * @returns {Set<string>}
 */
export function typesReached(entries, read) {
  const reached = new Set(entries)
  // A set also gives what it gets while it is gone through.
  for (const path of reached)
    for (const [, to = ''] of read(path).matchAll(IMPORTED)) reached.add(declarationsAt(path, to))
  return reached
}

/**
 * @param {{ exports: Record<string, unknown> }} manifest
 * @returns {string[]}
 */
export const typeEntries = manifest =>
  Object.values(manifest.exports).flatMap(entry =>
    typeof entry === 'object' && entry !== null && 'types' in entry
      ? [posix.normalize(String(entry.types))]
      : [],
  )

/** @param {string} path of declarations in dist/ */
export const sourceOfTypes = path => path.replace(/^dist(.*)\.d\.ts$/, 'src$1.ts')

/**
 * Gives each file of dist/ the types of its source, for scripts that import it by its path. They stay out of the package.
 * @param {string} root
 */
function declareInputs(root) {
  const inputs = Object.entries(buildInputs(root))
  for (const [name, source] of inputs) {
    const file = `dist/${name}.d.ts`
    mkdirSync(dirname(root + file), { recursive: true })
    writeFileSync(root + file, `export * from '${posix.relative(posix.dirname(file), source)}'\n`)
  }
  writeFileSync(`${root}dist/.npmignore`, inputs.map(([name]) => `/${name}.d.ts\n`).join(''))
}

/** @param {string} root @param {string} folder for the declarations of all sources, below `dist/` in it */
async function compile(root, folder) {
  const options = ['-p', 'tsconfig.build.json', '--checkers', '1', '--outDir', `${folder}dist`]
  const env = { ...COMPILER_ENVIRONMENT, ...process.env }
  const args = [`${root}node_modules/typescript/bin/tsc`, ...options]
  await promisify(execFile)(process.execPath, args, { cwd: root, env }).catch(({ stdout, stderr }) => {
    throw new Error(`TypeScript cannot write the declarations:\n${stdout}${stderr}`)
  })
}

/** @param {string} root @param {string} folder as for {@link compile} @param {readonly string[]} entries */
async function bundle(root, folder, entries) {
  const [{ build }, { dts }] = await Promise.all([import('rolldown'), import('rolldown-plugin-dts')])
  await build({
    cwd: root,
    input: Object.fromEntries(entries.map(path => [path.replace(/^dist\/|\.ts$/g, ''), folder + path])),
    external: /^node:/,
    checks: { pluginTimings: false },
    plugins: [dts({ dtsOnly: true, generator: 'oxc', tsconfig: false })],
    output: {
      dir: `${root}dist`,
      chunkFileNames: ({ name }) => `types/${name.replace(/\.d$/, '')}-[hash].d.ts`,
    },
  })
}

/** @param {string} root of the package, ending in a slash */
export async function buildTypes(root) {
  const sources = Object.values(buildInputs(root))
  const all = typeEntries(JSON.parse(readFileSync(`${root}package.json`, 'utf8')))
  // Within the clone, the declarations find the packages that they import.
  mkdirSync(`${root}build`, { recursive: true })
  const folder = `${mkdtempSync(`${root}build/types-`)}/`
  try {
    await compile(root, folder)
    const entries = all.filter(path => sources.includes(sourceOfTypes(path)))
    await bundle(root, folder, entries)
  } finally {
    rmSync(folder, { recursive: true })
  }
  declareInputs(root)
}

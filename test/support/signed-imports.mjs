// Loads signed modules in every way that code can import other code, with the built package and the Node that runs this
// file. Prints one outcome for each case, as JSON. Usage: node signed-imports.mjs FOLDER
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** @param {string} path */
const built = path => import(new URL(`../../dist/${path}.js`, import.meta.url).href)
const { FEATURES } = await built('features')
const { importFile, trialCode } = await built('node/module-loader')
const { makeSignature, publicKeyWord } = await built('trust/signatures/minisign')
const { newSigningKey } = await built('trust/signatures/secret-key')
const { formatFileList, sha256 } = await built('trust/signatures/signed-files')

const root = /** @type {string} */ (process.argv[2])
const key = newSigningKey()
const code = await trialCode(
  FEATURES,
  { trusted: [publicKeyWord(key)], allowOlder: false, versions: 'v.json' },
  root,
)
const REQUIRE =
  "import { createRequire } from 'node:module'\nconst require = createRequire(import.meta.url)\n"

/** By name: the signed file, then the files that it needs. The last one has the word that the case yields. */
const CASES = {
  itself: { 'a.mjs': "export default 'WORD'" },
  static: { 'a.mjs': "export { default } from './b.js?x'", 'b.js': "export default 'WORD'" },
  dynamic: {
    'a.mjs': "export default async () => (await import('./b.mjs')).b",
    'b.mjs': "export const b = 'WORD'",
  },
  json: {
    'a.mjs': "import b from './b.json' with { type: 'json' }\nexport default b.b",
    'b.json': '{"b": "WORD"}',
  },
  commonjs: {
    'a.mjs': "export { b as default } from './b.js'",
    'b.js': "module.exports = { b: require('./c') + require('path').join('x').slice(1) }",
    'c.js': "module.exports = 'WORD'",
  },
  'import in commonjs': {
    'a.cjs': "module.exports = async () => (await import('./b.mjs')).b",
    'b.mjs': "export const b = 'WORD'",
  },
  createRequire: { 'a.mjs': `${REQUIRE}export default () => require('./b.json')`, 'b.json': '"WORD"' },
  package: { 'a.mjs': "export { default } from 'b'", 'node_modules/b/index.js': "module.exports = 'WORD'" },
  typescript: { 'a.ts': "export { b as default } from './b.ts'", 'b.ts': "export const b: string = 'WORD'" },
}
const REFUSED = {
  'add-on': { 'a.mjs': `${REQUIRE}require('./b.node')`, 'b.node': '' },
  'data URL': { 'a.mjs': "import 'data:text/javascript,1'" },
  worker: { 'a.mjs': "import { Worker } from 'node:worker_threads'\nnew Worker('./b.mjs')" },
  hooks: { 'a.mjs': "import module from 'module'\nmodule.register('./b.mjs')" },
}

let count = 0

/**
 * @param {Record<string, string>} files
 * @param {{ isListed?: boolean, onVerified?: (write: (name: string, text: string) => void) => void }} options
 */
async function outcome(files, { isListed = true, onVerified } = {}) {
  const folder = join(root, `case-${count++}`)
  /** @param {string} name @param {string} text */
  const write = (name, text) => {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  const signed = Object.entries(files).map(([name, text]) => [name, text.replace('WORD', 'signed')])
  for (const [name = '', text = ''] of signed) write(name, text)
  write('node_modules/putnext/package.json', '{"exports": {"./streams": "./unsigned.mjs"}}')
  write('node_modules/putnext/unsigned.mjs', "export const putnext = 'unsigned'")
  const [[entry = '', content = ''] = [], ...others] = signed
  const list = formatFileList(isListed ? others : others.slice(0, -1))
  write(`${entry}.sha256`, list)
  write(`${entry}.minisig`, makeSignature(Buffer.from(content), key, `files:${sha256(list)}`, true))
  try {
    const { exported } = await importFile(`./${entry}`, folder, code, () => onVerified?.(write))
    return typeof exported.default === 'function' ? await exported.default() : exported.default
  } catch (error) {
    return /** @type {Error} */ (error).message
  }
}

// Unsigned TypeScript installs other hooks, which must leave signed files alone.
await outcome(CASES.itself)
writeFileSync(join(root, 'plain.ts'), 'export const plain: number = 1')
await importFile('./plain.ts', root)

/** @type {Record<string, Record<string, unknown>>} */
const all = { swapped: {}, unlisted: {}, refused: {} }
for (const [name, files] of Object.entries(CASES)) {
  const [last = '', text = ''] = Object.entries(files).at(-1) ?? []
  const swapped = await outcome(files, { onVerified: write => write(last, text.replace('WORD', 'unsigned')) })
  all['swapped'] = { ...all['swapped'], [name]: swapped }
  if (name !== 'itself')
    all['unlisted'] = { ...all['unlisted'], [name]: await outcome(files, { isListed: false }) }
}
for (const [name, files] of Object.entries(REFUSED))
  all['refused'] = { ...all['refused'], [name]: await outcome(files) }
const own = await outcome({
  'a.mjs': "import { putnext } from 'putnext/streams'\nexport default typeof putnext",
})
console.log(JSON.stringify({ ...all, own }))

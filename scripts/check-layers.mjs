// Checks that the folders under src import only what their floor allows, and only through doors, and that no files import
// each other in a circle. Type-only imports count: they too tie files together. Usage: node scripts/check-layers.mjs [ROOT]

import { posix } from 'node:path'
import { findCircles } from './project/circles.mjs'
import { checkDoors } from './project/doors.mjs'
import { codeOnly, filesUnder, importsOf, isMain, readSource, report } from './project/source-text.mjs'

const FLOORS = /** @type {const} */ ([
  'base',
  'streams',
  'host',
  'machine',
  'transport',
  'inet',
  'module',
  'driver',
  'socket',
  'ipc',
  'kernel',
  'rpc',
  'store',
  'cluster',
  'trust',
  'lecture',
  'timeline',
  'service',
])

/**
 * The folders that each folder may import: the one place where the architecture is written down for a machine.
 * The upper five see all floors and the ones of the five that stand before them, so that no circle can form.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const ALLOWED = {
  base: [],
  streams: ['base'],
  host: ['base'],
  machine: ['base', 'host', 'streams'],
  transport: ['base', 'streams'],
  inet: ['base', 'streams', 'transport'],
  module: ['base', 'streams'],
  driver: ['base', 'host', 'streams', 'module'],
  socket: ['base', 'streams', 'transport'],
  ipc: ['base', 'streams', 'host', 'machine', 'driver', 'transport', 'socket'],
  kernel: ['base', 'streams', 'machine', 'transport', 'socket'],
  rpc: ['base', 'streams', 'transport', 'socket'],
  store: ['base', 'machine', 'rpc'],
  cluster: ['base', 'rpc', 'store'],
  trust: ['base', 'streams', 'host', 'machine', 'transport', 'socket', 'rpc', 'store'],
  lecture: ['base', 'streams', 'machine', 'transport', 'socket', 'rpc', 'store', 'trust'],
  timeline: ['base'],
  page: ['base', 'timeline'],
  service: [
    'base',
    'host',
    'machine',
    'streams',
    'transport',
    'socket',
    'rpc',
    'store',
    'cluster',
    'trust',
    'lecture',
    'timeline',
  ],
  node: FLOORS,
  lab: [...FLOORS, 'node'],
  sim: [...FLOORS, 'node', 'lab'],
  view: [...FLOORS, 'node', 'lab', 'sim'],
  course: [...FLOORS, 'node', 'lab', 'sim'],
  bench: [...FLOORS, 'node', 'lab', 'sim', 'view'],
  cli: [...FLOORS, 'node', 'lab', 'sim', 'view', 'course', 'bench'],
}

/**
 * Further folders that tests and their helpers may import: a contract is tested on one that keeps it.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
const TESTED_ON = {
  module: ['driver'],
  driver: ['inet', 'socket'],
  socket: ['inet'],
  service: ['inet', 'node'],
}

const ANY_BUILTIN = /^node:/

/**
 * Node's own modules, by folder; a folder that is not named uses none.
 * @type {Readonly<Record<string, RegExp>>}
 */
const BUILTINS = {
  host: ANY_BUILTIN,
  machine: /^node:(fs|path|util)$/,
  sim: /^node:path$/,
  module: /^node:fs(\/|$)/,
  // WireGuard's link runs over the host's own UDP sockets.
  driver: /^node:(crypto|dgram|dns|fs|stream)(\/|$)/,
  socket: ANY_BUILTIN,
  ipc: ANY_BUILTIN,
  kernel: /^node:(crypto|dgram|net|os)$/,
  trust: ANY_BUILTIN,
  // MapReduce runs programs of users, and their functions on threads.
  service:
    /^node:(buffer|child_process|crypto|events|fs|http|net|os|path|stream|url|worker_threads|zlib)(\/|$)/,
  node: ANY_BUILTIN,
  lab: ANY_BUILTIN,
  view: ANY_BUILTIN,
  course: ANY_BUILTIN,
  bench: ANY_BUILTIN,
  cli: ANY_BUILTIN,
}

/**
 * npm packages, by folder: configuration is read at the top of the house, and reports are drawn there. Services check what peers send.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
const PACKAGES = {
  trust: ['@peculiar/asn1-csr', '@peculiar/asn1-schema', '@peculiar/asn1-x509'],
  service: ['modern-tar', 'valibot'],
  // The build puts these into the page's one script.
  page: ['preact', '@preact/signals'],
  node: ['yaml', 'valibot'],
  lab: ['yaml', 'valibot'],
  // gRPC is compared with where it is installed.
  bench: ['valibot', '@grpc/grpc-js'],
  cli: ['yaml', 'valibot'],
}

/** Folders that run compliance suites for the user, outside the tests, and the entry point that has them. */
const MAY_USE_TESTING = ['', 'bench', 'cli']

/** Further packages that tests may use: the runner, its helpers and Node itself. */
const TEST_PACKAGES = ['vitest', 'fast-check', 'ipaddr.js', '@valibot/to-json-schema']

const TEST_FILE = /\.test\.[cm]?ts$/
const INDEX_STATEMENT = /^export\s+(type\s+)?(\*(\s+as\s+\w+)?|\{[^}]*\})\s+from\s+['"] *['"]$/

/**
 * @typedef {object} Place
 * @property {string} path from the root, as src/inet/ip/input.ts
 * @property {string} folder the first folder under src; empty for src/index.ts itself
 * @property {boolean} isTest
 * @property {boolean} isTesting stands in a folder named testing: helpers and compliance suites for tests
 */

/**
 * @param {string} path
 * @returns {Place}
 */
function placeOf(path) {
  const parts = path.split('/')
  return {
    path,
    folder: parts.length > 2 ? /** @type {string} */ (parts[1]) : '',
    isTest: TEST_FILE.test(path),
    isTesting: parts.slice(0, -1).includes('testing'),
  }
}

/**
 * @param {Place} from
 * @param {string} specifier
 * @returns {string | null} what is wrong with the import
 */
function judge(from, specifier) {
  if (specifier.startsWith('node:')) return judgeBuiltin(from, specifier)
  if (!specifier.startsWith('.')) return judgePackage(from, specifier)
  const target = posix.join(posix.dirname(from.path), specifier)
  if (from.isTest && target.startsWith('test/support/')) return null
  if (!target.startsWith('src/')) return `leaves src: ${target}`
  const to = placeOf(target)
  if (to.isTest) return `imports the test file ${to.path}`
  if (to.isTesting && !from.isTest && !from.isTesting && !MAY_USE_TESTING.includes(from.folder)) {
    return `imports ${to.path}, which is for tests`
  }
  if (to.folder === from.folder || from.folder === '') return null
  if (to.folder === '') return `imports ${to.path}, which re-exports folders above ${from.folder}`
  if (ALLOWED[from.folder]?.includes(to.folder)) return null
  if ((from.isTest || from.isTesting) && TESTED_ON[from.folder]?.includes(to.folder)) return null
  return `${from.folder} may import ${ALLOWED[from.folder]?.join(', ') || 'nothing'}; not ${to.folder}`
}

/** @param {Place} from @param {string} specifier */
function judgeBuiltin(from, specifier) {
  if (from.isTest || from.isTesting || BUILTINS[from.folder]?.test(specifier)) return null
  return `${from.folder} may not use ${specifier}`
}

/** @param {Place} from @param {string} specifier */
function judgePackage(from, specifier) {
  const name = specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/')
  if (PACKAGES[from.folder]?.includes(name)) return null
  if ((from.isTest || from.isTesting) && TEST_PACKAGES.includes(name)) return null
  return `${from.folder} may not use the package ${name}`
}

/**
 * An index file is a table of contents: every statement of it re-exports.
 * @param {string} source
 */
function onlyReExports(source) {
  return codeOnly(source)
    .split(/;|\n(?=(?:export|import|const|let|var|function|class|type|interface|async|declare)\b)/)
    .map(statement => statement.trim())
    .every(statement => statement === '' || INDEX_STATEMENT.test(statement))
}

/**
 * @param {string} root of the tree to check
 * @returns {{ files: number, problems: string[] }}
 */
export function checkLayers(root) {
  const files = filesUnder(root, 'src', /\.[cm]?tsx?$/).map(path => {
    const source = readSource(root, path)
    return { path, source, imports: importsOf(source) }
  })
  const problems = files.flatMap(({ path, source, imports }) => {
    const place = placeOf(path)
    if (place.folder !== '' && ALLOWED[place.folder] === undefined) {
      return [`${path}: the folder src/${place.folder} is not in the table of scripts/check-layers.mjs`]
    }
    const found = imports.flatMap(({ specifier, line }) => {
      const wrong = judge(place, specifier)
      return wrong === null ? [] : [`${path}:${line}: ${wrong}`]
    })
    if (/(^|\/)index\.ts$/.test(path) && !onlyReExports(source))
      found.push(`${path}: does more than re-export`)
    return found
  })
  return { files: files.length, problems: [...problems, ...checkDoors(root, files), ...findCircles(files)] }
}

if (isMain(import.meta.url)) {
  const { files, problems } = checkLayers(process.argv[2] ?? '.')
  report('layers', problems, `${files} files`)
}

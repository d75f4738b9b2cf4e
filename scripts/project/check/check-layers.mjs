// Checks that the folders under src import only what their floor allows, and only through doors, and that no files import
// each other in a circle. Type-only imports count: they too tie files together.
// Usage: node scripts/project/check/check-layers.mjs [ROOT]

import { posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildInputs } from '../build/inputs.mjs'
import { findCircles } from './circles.mjs'
import { checkDoors } from './doors.mjs'
import { codeOnly, filesUnder, importsOf, readSource, report } from './source-text.mjs'

/** @param {string} floor @param {string} names @returns {string[]} */
const on = (floor, names) => names.split(' ').map(name => posix.join(floor, name))

/** @param {string} folder @param {readonly string[]} order */
const before = (folder, order) => order.slice(0, order.indexOf(folder))

/**
 * Lets each folder import the earlier ones.
 * @param {readonly string[]} folders from the bottom up
 * @param {readonly string[]} below the folders of lower floors, which all may import
 */
const inOrder = (folders, below) =>
  Object.fromEntries(folders.map(folder => [folder, [...below, ...before(folder, folders)]]))

const STACK = on(
  'stack',
  'base memory streams checks host machine transport inet packet module driver socket ipc kernel',
)
/** From the bottom up. The dot stands for node.ts, and the other loose files that are not named. */
const NODE = [
  ...on('node', 'features.ts base loop tasks services security.ts flows dns config modules network links'),
  ...on('node', 'plumbing status watch guard running processors . control gateway process node-feature.ts'),
]
const NODE_WITHOUT_SERVICES = NODE.filter(folder => folder !== 'node/services')
/** From the bottom up, without `simulate`, which only entry points import. */
const LAB = on(
  'lab',
  'base topology player lab-feature.ts flows/plan.ts file state inproc netns cable tunnel machines capture inspect forward flows sim play kinds owner',
)
const CORE = [...STACK, ...NODE, ...LAB]
const LIBRARIES = on(
  'distributed',
  'base rpc store state-machine cluster trust lecture protobuf http2 grpc serving',
)
/** The parts of every feature, from the bottom up. Its hooks for nodes and its folder `lab` are one part, and its declaration is on top. */
const [SERVICES, HOOKS, COMMANDS] = ['features/*/service', 'features/*', 'features/*/cli']
/** @type {Readonly<Record<string, string>>} */
const PART_BY_FOLDER = {
  service: SERVICES,
  client: SERVICES,
  cli: COMMANDS,
  bench: COMMANDS,
  'feature.ts': COMMANDS,
  'product-feature.ts': COMMANDS,
}
/** A service sees sockets, and not the protocols behind them. */
const FOR_SERVICES = on('stack', 'base host machine streams checks transport socket')

/**
 * The folders that each folder may import: the one place where the architecture is written down for a machine. A file belongs
 * to the innermost folder that is named here, unless it is named itself. A floor imports only earlier ones, and
 * the tools do not import the distributed layer.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const ALLOWED = {
  'stack/base': [],
  'stack/memory': [],
  'stack/streams': on('stack', 'base'),
  'stack/checks': on('stack', 'base streams'),
  'stack/host': on('stack', 'base'),
  'stack/machine': on('stack', 'base host streams checks'),
  'stack/transport': on('stack', 'base streams checks'),
  'stack/inet': on('stack', 'base streams checks transport'),
  'stack/packet': on('stack', 'base memory streams checks inet'),
  'stack/module': on('stack', 'base memory streams checks host transport packet'),
  'stack/driver': on('stack', 'base host streams checks module'),
  'stack/socket': on('stack', 'base memory streams checks transport'),
  'stack/ipc': on('stack', 'base streams checks host machine driver transport socket'),
  'stack/kernel': on('stack', 'base streams checks host machine transport socket'),

  ...inOrder(NODE, STACK),
  'node/services': [...FOR_SERVICES, ...before('node/services', NODE)],
  'node/running': [...FOR_SERVICES, ...on('stack', 'ipc kernel'), ...before('node/running', NODE)],

  ...inOrder(LAB, [...STACK, ...NODE]),
  'lab/simulate': CORE,

  'distributed/base': on('stack', 'base machine'),
  'distributed/campaign': CORE,
  'distributed/rpc': [...on('stack', 'base streams checks transport socket'), 'distributed/base'],
  'distributed/store': [...on('stack', 'base machine'), ...on('distributed', 'base rpc')],
  'distributed/state-machine/check': [...CORE, ...on('distributed', 'base campaign rpc store state-machine')],
  'distributed/host': [],
  'distributed/state-machine': [...FOR_SERVICES, 'node/network', ...on('distributed', 'base host rpc store')],
  'distributed/cluster': ['stack/base', ...on('distributed', 'base rpc store')],
  'distributed/trust': [...FOR_SERVICES, ...NODE_WITHOUT_SERVICES, ...on('distributed', 'base rpc store')],
  'distributed/lecture': [...FOR_SERVICES, 'stack/packet', ...on('distributed', 'base rpc store trust')],
  'distributed/protobuf': ['stack/base'],
  'distributed/http2': FOR_SERVICES,
  'distributed/grpc': [...FOR_SERVICES, 'node/services', ...on('distributed', 'protobuf http2')],
  'distributed/serving': [...FOR_SERVICES, ...NODE, ...on('distributed', 'base rpc store cluster')],

  'tools/timeline': ['stack/base', 'stack/packet', ...NODE_WITHOUT_SERVICES, 'lab/topology'],
  'tools/map': NODE_WITHOUT_SERVICES,
  'tools/plot': ['stack/base'],
  'tools/page': ['stack/base', ...NODE_WITHOUT_SERVICES, ...on('tools', 'map plot timeline')],
  'tools/view': [...CORE, 'tools/map', 'tools/timeline'],
  'tools/copies': on('stack', 'base host'),
  'tools/bench': [...CORE, ...on('tools', 'plot timeline view copies')],
  'tools/sweep': [...CORE, ...on('tools', 'plot timeline')],
  'tools/cli': [...CORE, ...on('tools', 'timeline view copies bench sweep')],

  [SERVICES]: [...FOR_SERVICES, ...NODE, ...LIBRARIES],
  [HOOKS]: [...CORE, ...LIBRARIES, 'distributed/campaign', 'tools/view', SERVICES],
  [COMMANDS]: [
    ...CORE,
    ...LIBRARIES,
    ...on('distributed', 'campaign state-machine/check'),
    ...on('tools', 'timeline view bench cli'),
    SERVICES,
    HOOKS,
  ],

  // All that it imported would be loaded without the compile cache.
  'entry/start': [],
}

/**
 * Further folders that tests and their helpers may import: a contract is tested on one that keeps it.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
const TESTED_ON = {
  'stack/streams': on('stack', 'checks packet transport'),
  'stack/checks': on('stack', 'packet transport'),
  'stack/module': ['stack/driver'],
  'stack/driver': ['stack/inet', 'stack/socket'],
  'stack/socket': ['stack/inet'],
  'node/services': ['stack/inet'],
  [SERVICES]: ['stack/inet'],
}

/** Floors whose tests may import all their folders, since they start whole nodes or labs. */
const TESTED_WHOLE = ['node', 'lab']

const ANY_BUILTIN = /^node:/
/** MapReduce runs programs of users, and their functions on threads. A console has a terminal. */
const OF_SERVICES =
  /^node:(buffer|child_process|crypto|events|fs|http|module|net|os|path|stream|tty|url|util|worker_threads|zlib)(\/|$)/

/**
 * Node's own modules, by folder, or else by floor. All others use none.
 * @type {Readonly<Record<string, RegExp>>}
 */
const BUILTINS = {
  'stack/memory': /^node:(fs|v8|vm)$/,
  'stack/host': ANY_BUILTIN,
  'stack/machine': /^node:(fs|path|util)$/,
  'stack/module': /^node:fs(\/|$)/,
  // WireGuard's link runs over the host's own UDP sockets.
  'stack/driver': /^node:(crypto|dgram|dns|fs|stream)(\/|$)/,
  'stack/socket': ANY_BUILTIN,
  'stack/ipc': ANY_BUILTIN,
  'stack/kernel': /^node:(crypto|dgram|dns|net|os)$/,
  node: ANY_BUILTIN,
  'node/services': OF_SERVICES,
  lab: ANY_BUILTIN,
  'lab/sim': /^node:(path|async_hooks)$/,
  'distributed/base': /^node:path$/,
  'distributed/state-machine/check': ANY_BUILTIN,
  'distributed/host': /^node:inspector$/,
  'distributed/trust': ANY_BUILTIN,
  'tools/view': ANY_BUILTIN,
  'tools/copies': ANY_BUILTIN,
  'tools/bench': ANY_BUILTIN,
  'tools/sweep': ANY_BUILTIN,
  'tools/cli': ANY_BUILTIN,
  [SERVICES]: OF_SERVICES,
  [HOOKS]: ANY_BUILTIN,
  [COMMANDS]: ANY_BUILTIN,
  entry: ANY_BUILTIN,
}

/**
 * npm packages, by file, folder or floor. Services check what peers send.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
const PACKAGES = {
  'stack/base/text/wrap-line.ts': ['get-east-asian-width'],
  'stack/driver': ['@noble/hashes'],
  node: ['yaml', 'valibot'],
  'node/services': ['valibot'],
  lab: ['yaml', 'valibot'],
  'lab/sim': [],
  'lab/simulate': ['acorn', 'acorn-import-phases', 'acorn-walk', 'valibot'],
  'distributed/trust': [
    '@noble/hashes',
    '@peculiar/asn1-csr',
    '@peculiar/asn1-schema',
    '@peculiar/asn1-x509',
  ],
  'distributed/serving': ['valibot'],
  // The build puts these into the page's one script.
  'tools/page': ['preact', '@preact/signals', 'uplot'],
  'tools/timeline': ['csv-stringify'],
  'tools/sweep': ['acorn', 'csv-parse'],
  'tools/view': ['valibot'],
  // gRPC is compared with where it is installed.
  'tools/bench': ['valibot', '@grpc/grpc-js'],
  'tools/cli': ['yaml', 'valibot', 'ws'],
  [SERVICES]: ['modern-tar', 'valibot'],
  [HOOKS]: ['yaml', 'valibot'],
  [COMMANDS]: ['yaml', 'valibot'],
}

/** Folders that run compliance suites for the user, outside the tests, and the entry point that has them. */
const MAY_USE_TESTING = ['entry', 'tools/bench', 'tools/cli']

/** The files of the distributed layer that make or end nodes. All others get a `NodeHost`, and may not name the class. */
const OWNS_NODES = on(
  'src/features',
  'boot/first-boot.ts centre/managed/supervised-node.ts balancer/bench/farm-world.ts',
)

/** Further packages that tests may use: the runner, its helpers and Node itself. */
const TEST_PACKAGES = ['vitest', 'fast-check', 'ipaddr.js', '@valibot/to-json-schema']

const ENTRY_POINTS = Object.values(buildInputs(fileURLToPath(new URL('../../../', import.meta.url))))
const TEST_FILE = /\.test\.[cm]?ts$/
const INDEX_STATEMENT = /^export\s+(type\s+)?(\*(\s+as\s+\w+)?|\{[^}]*\})\s+from\s+['"] *['"]$/

/**
 * @typedef {object} Place
 * @property {string} path from the root, as src/stack/inet/ip/ip.ts
 * @property {string} folder a key of {@link ALLOWED} if there is one; or `entry`
 * @property {string} floor
 * @property {boolean} isTest
 * @property {boolean} isTesting stands in a folder named testing: helpers and compliance suites for tests
 */

/**
 * @param {string} path
 * @returns {Place}
 */
function placeOf(path) {
  const parts = path.split('/')
  const [floor = 'src', folder] = parts.slice(1, -1)
  const file = parts.slice(1).join('/')
  const inner =
    floor === 'features'
      ? (PART_BY_FOLDER[parts[3] ?? ''] ?? HOOKS)
      : ([file, parts.slice(1, 4).join('/')].find(name => name in ALLOWED) ?? `${floor}/${parts[2]}`)
  // The parts of entry points that are deleted with the distributed layer.
  const isOfEntry = inner === 'entry/distributed'
  return {
    path,
    folder: inner in ALLOWED || (folder !== undefined && !isOfEntry) ? inner : floor,
    floor,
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
  // A test of any folder may have to be skipped on this machine.
  if (from.isTest && target === 'src/stack/host/testing/requirements.ts') return null
  if (!target.startsWith('src/')) return `leaves src: ${target}`
  const to = placeOf(target)
  if (to.isTest) return `imports the test file ${to.path}`
  if (to.isTesting && !from.isTest && !from.isTesting && !MAY_USE_TESTING.includes(from.folder)) {
    return `imports ${to.path}, which is for tests`
  }
  const isInLayer = ['distributed', 'features'].includes(from.floor) && !from.isTest && !from.isTesting
  if (isInLayer && target === 'src/node/node.ts' && !OWNS_NODES.includes(from.path))
    return 'may not name the class Node; use NodeHost of src/node/node-host.ts'
  if (to.folder === from.folder || from.folder === 'entry') return null
  if (to.folder === 'entry' && from.isTest) return null
  if (to.folder === 'entry') return `imports ${to.path}, which re-exports folders above ${from.folder}`
  if (ALLOWED[from.folder]?.includes(to.folder)) return null
  if (from.isTest && to.floor === from.floor && TESTED_WHOLE.includes(from.floor)) return null
  if ((from.isTest || from.isTesting) && TESTED_ON[from.folder]?.includes(to.folder)) return null
  return `${from.folder} may import ${ALLOWED[from.folder]?.join(', ') || 'nothing'}; not ${to.folder}`
}

/** @param {Place} from @param {string} specifier */
function judgeBuiltin(from, specifier) {
  const builtins = BUILTINS[from.folder] ?? BUILTINS[from.floor]
  if (from.isTest || from.isTesting || builtins?.test(specifier)) return null
  return `${from.folder} may not use ${specifier}`
}

/** @param {Place} from @param {string} specifier */
function judgePackage(from, specifier) {
  const name = specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/')
  const allowed = PACKAGES[from.path.slice('src/'.length)] ?? PACKAGES[from.folder] ?? PACKAGES[from.floor]
  if (allowed?.includes(name)) return null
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
    if (place.folder !== 'entry' && ALLOWED[place.folder] === undefined) {
      return [
        `${path}: the folder src/${place.folder} is not in the table of scripts/project/check/check-layers.mjs`,
      ]
    }
    const found = imports.flatMap(({ specifier, line }) => {
      const wrong = judge(place, specifier)
      return wrong === null ? [] : [`${path}:${line}: ${wrong}`]
    })
    if (place.folder === 'entry') return found
    const isList = imports.length > 0 && onlyReExports(source)
    if (path.endsWith('/index.ts') && !isList) found.push(`${path}: does more than re-export`)
    if (isList && !ENTRY_POINTS.includes(path))
      found.push(`${path}: only re-exports, and is no entry point; import each name from its own file`)
    return found
  })
  return {
    files: files.length,
    problems: [...problems, ...checkDoors(root, files), ...findCircles(files)],
  }
}

if (import.meta.main) {
  const { files, problems } = checkLayers(process.argv[2] ?? '.')
  report('layers', problems, `${files} files`)
}

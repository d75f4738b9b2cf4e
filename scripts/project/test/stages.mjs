// The stages of scripts/test. Several run at once, and start in this order. Those that wait much come first. The unit
// tests then end the run, since they keep the processors busy without help.

import { COMPILER_ENVIRONMENT } from '../build/types.mjs'
import { CORE } from './files.mjs'

/**
 * @typedef {'short' | 'all' | 'release'} Size plain scripts/test, --all, or --release
 *
 * @typedef {object} Stage
 * @property {string} name what scripts/test NAME runs
 * @property {string} title
 * @property {readonly string[]} command
 * @property {Size} from the smallest run that has it
 * @property {boolean} [isAlone] it runs after all others, with the machine to itself
 * @property {boolean} [isByName] it runs only if it is named, since other stages have its tests
 * @property {boolean} [usesRegistry] it fetches npm packages
 * @property {boolean} [counts] it has tests, which are counted
 */

/** @type {readonly Size[]} */
export const SIZES = ['short', 'all', 'release']

const node = process.execPath

/** Options of every run of vitest that is counted. A forgotten `it.only` would switch off the other cases of its file. */
export const COUNTED = [
  '--allowOnly=false',
  '--reporter=default',
  '--reporter=./scripts/project/test/vitest-counts.mjs',
]

/** @param {string} project */
const vitest = project => ['node_modules/.bin/vitest', 'run', `--project=${project}`, ...COUNTED]

/** @param {string} name @param {string} title @returns {Stage} */
const check = (name, title) => ({
  name,
  title,
  command: [node, `scripts/project/check/check-${name}.mjs`],
  from: 'short',
})

/** @type {Stage} All others wait for it. */
export const SETUP = {
  name: 'setup',
  title: 'npm packages, native addon, build',
  command: ['scripts/setup', '--tests'],
  from: 'short',
  usesRegistry: true,
}

/** @type {Stage} The longer runs wait for it too: the peers may have been installed with another version of Node. */
export const ADDONS = {
  name: 'addons',
  title: "the peers' addons, for this version of Node",
  command: ['scripts/install-peers', '--addons'],
  from: 'all',
  usesRegistry: true,
}

/** @param {Size} size @returns {Stage[]} the stages of all sizes, as a run of this size has them */
export const stagesAt = size => [
  {
    name: 'interop',
    title: 'tests with the kernel and real tools; labs in namespaces; the guides',
    command: vitest('interop'),
    from: 'all',
    counts: true,
  },
  {
    name: 'nodes',
    title: 'sockets, TLS, simulations and loaders on the other pinned versions of Node',
    command: [node, 'scripts/project/test/on-nodes.mjs'],
    from: 'all',
    counts: true,
  },
  {
    name: 'unit',
    title: 'unit tests and campaigns',
    command: vitest('unit*'),
    from: 'short',
    counts: true,
  },
  {
    name: 'core',
    title: 'the unit tests and campaigns that need no distributed layer',
    command: [...vitest('unit*'), ...CORE.map(folder => `${folder}/`)],
    from: 'all',
    isByName: true,
    counts: true,
  },
  { name: 'lint', title: 'format and lint', command: ['npm', 'run', '--silent', 'lint'], from: 'short' },
  {
    name: 'types',
    title: 'type check',
    command: ['env', `GOGC=${COMPILER_ENVIRONMENT.GOGC}`, 'npm', 'run', '--silent', 'check'],
    from: 'short',
  },
  { name: 'demo', title: 'one real lab: scripts/demo', command: ['scripts/demo'], from: 'short' },
  check('layers', 'folders import what their floor allows, files never in a circle'),
  check('purity', 'cores touch no clock, timer or chance'),
  check('package', 'contents of the package'),
  check('docs', 'what the documents name is there, and CI runs the tests that they cite'),
  {
    name: 'install',
    title: 'the installed package',
    command: vitest('install'),
    from: 'all',
    usesRegistry: true,
    counts: true,
  },
  {
    name: 'fuzz',
    title: 'fuzzing: the kept inputs and one fixed seed; with --release a new seed, 10 s for each parser',
    // A new seed may find an old fault, which is no reason to refuse this commit.
    command: ['scripts/fuzz', ...(size === 'release' ? ['--seconds=10'] : ['--seed=1', '--seconds=0.2'])],
    from: 'all',
  },
  {
    name: 'shim',
    title: 'the native addon under the sanitizers',
    command: ['scripts/build-shim', '--sanitize'],
    from: 'all',
  },
  {
    name: 'hundred',
    title: 'the guide to a hundred nodes, with the machine to itself',
    command: vitest('hundred'),
    from: 'all',
    isAlone: true,
    counts: true,
  },
  {
    name: 'nfs-vm',
    title: "Linux's own NFS client, in QEMU",
    command: ['scripts/nfs-in-vm', 'build/peers/kernel'],
    from: 'release',
  },
  {
    name: 'count',
    title: 'no count of instructions or system calls has grown by 3 % since the last release',
    command: ['scripts/count'],
    from: 'release',
  },
  {
    name: 'speed',
    title: 'no figure has fallen by a tenth since the last release',
    command: ['scripts/check-speed'],
    from: 'release',
    isAlone: true,
  },
]

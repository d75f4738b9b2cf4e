// The stages of scripts/test. Several run at once, and start in this order. Those that wait much come first. The unit
// tests then keep the CPUs busy without help. The late stages need less, so two of them share the machine.

import { COMPILER_ENVIRONMENT } from '../build/compiler.mjs'
import { CORE, NEED_A_CORE, projectOf } from './files.mjs'

/**
 * @typedef {'short' | 'all' | 'release'} Size plain scripts/test, --all, or --release
 *
 * @typedef {object} Stage
 * @property {string} name what scripts/test NAME runs
 * @property {string} title
 * @property {readonly string[]} command
 * @property {Size} from the smallest run that has it
 * @property {boolean} [isLate] it waits for the stages that have a worker for each core
 * @property {boolean} [isAlone] it runs after all others, with the machine to itself
 * @property {boolean} [isByName] it runs only if it is named, since other stages have its tests
 * @property {boolean} [usesRegistry] it fetches npm packages
 * @property {readonly string[]} [files] the test files that it runs and counts; they follow its command
 * @property {RegExp} [figures] matches the lines of its log that the summary repeats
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

const VITEST = [
  'node_modules/vitest/vitest.mjs',
  'run',
  '--config=scripts/project/test/fast.config.mjs',
  ...COUNTED,
]

/** @param {readonly string[]} files @param {(file: string) => boolean} isWanted */
const tests = (files, isWanted) => ({ command: [node, ...VITEST], files: files.filter(isWanted) })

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
  command: ['scripts/setup'],
  from: 'short',
  usesRegistry: true,
}

/**
 * @param {{ size: Size, seed: number }} run
 * @param {readonly string[]} files the test files of the run
 * @returns {Stage[]} the stages of all sizes, as a run of this size has them
 */
export const stagesAt = ({ size, seed }, files) => [
  {
    name: 'interop',
    title: 'tests with the kernel and real tools; labs in namespaces; the guides',
    ...tests(files, file => projectOf(file) === 'interop' && !NEED_A_CORE.includes(file)),
    from: 'all',
  },
  {
    name: 'unit',
    title: 'unit tests and campaigns',
    ...tests(files, file => projectOf(file) === 'unit'),
    from: 'short',
  },
  {
    name: 'core',
    title: 'the unit tests and campaigns that need no distributed layer',
    ...tests(files, file => CORE.some(folder => file.startsWith(`${folder}/`))),
    from: 'all',
    isByName: true,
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
  { ...check('package', 'contents of the package'), figures: /\d+ files and [\d.]+ MB/ },
  check('docs', 'what the documents name is there, and CI runs the tests that they cite'),
  {
    name: 'install',
    title: 'the installed package',
    ...tests(files, file => projectOf(file) === 'install'),
    from: 'all',
    isLate: true,
    usesRegistry: true,
  },
  {
    name: 'hundred',
    title: 'the guide to a hundred nodes, with a core to itself',
    ...tests(files, file => NEED_A_CORE.includes(file)),
    from: 'all',
    isLate: true,
  },
  {
    name: 'fuzz',
    title: 'fuzzing: the kept inputs, and new ones from the seed; with --release 10 s for each parser',
    command: ['scripts/fuzz', `--seed=${seed}`, `--seconds=${size === 'release' ? 10 : 0.2}`],
    from: 'all',
    isLate: true,
  },
  {
    name: 'shim',
    title: 'the native addon under the sanitizers',
    command: ['scripts/build-shim', '--sanitize'],
    from: 'all',
    isLate: true,
  },
  {
    name: 'elsewhere',
    title: "the README's two commands on imitations of other people's machines",
    command: ['scripts/project/elsewhere/run'],
    from: 'release',
  },
  {
    name: 'nfs-vm',
    title: "Linux's own NFS client, in QEMU",
    command: ['scripts/nfs-in-vm', 'build/peers/kernel'],
    from: 'release',
  },
  {
    name: 'protocols-vm',
    title: "the manual's protocols against Linux's own, in QEMU",
    command: ['scripts/protocols-in-vm', 'build/peers/kernel'],
    from: 'release',
  },
  {
    name: 'count',
    title: 'no count of instructions or system calls has grown by 3 % since the last release',
    command: ['scripts/count'],
    from: 'release',
    usesRegistry: true,
  },
  {
    name: 'ns3',
    title: "five simulated experiments agree with ns-3's or Linux's",
    command: ['scripts/measure/compare-ns3', '--linux'],
    from: 'release',
    isAlone: true,
  },
  {
    name: 'start',
    title: 'prints the code that a small node loads, and the time that it takes to start',
    command: ['scripts/measure/time-start'],
    from: 'release',
    usesRegistry: true,
    isAlone: true,
    figures: /^a small node /,
  },
  {
    name: 'speed',
    title: 'no part whose code has changed is a tenth slower than in the last release',
    command: ['scripts/check-speed', '--changed'],
    from: 'release',
    usesRegistry: true,
    isAlone: true,
  },
]

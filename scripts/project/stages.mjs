// The stages of scripts/test. Several run at once, and start in this order: what others need and what fails often, then by
// the time that they take, longest first.

/**
 * @typedef {object} Stage
 * @property {string} name what scripts/test NAME runs
 * @property {string} title
 * @property {readonly string[]} command
 * @property {readonly string[]} [after] stages that must have ended, beside setup
 * @property {boolean} [slow] left out by --quick
 * @property {boolean} [nightly] runs only with --nightly, or when it is named
 * @property {number} [minutes] after which it fails, if it needs longer than other stages may take
 * @property {boolean} [counts] a vitest run, whose tests are counted
 */

const node = process.execPath
const IS_NIGHTLY = process.argv.includes('--nightly')

/** @param {string} program @param {readonly string[]} args */
const npx = (program, ...args) => ['npx', '--no-install', program, ...args]

/** @param {string} project */
const vitest = project =>
  npx(
    'vitest',
    'run',
    `--project=${project}`,
    '--reporter=default',
    '--reporter=./scripts/project/vitest-counts.mjs',
  )

/** @type {readonly Stage[]} */
const TESTS = [
  { name: 'setup', title: 'dependencies, native shim, TypeScript', command: ['scripts/setup'] },
  {
    name: 'peers',
    title: 'tools that the tests talk to',
    command: ['scripts/install-peers', ...(IS_NIGHTLY ? ['--nightly'] : [])],
    slow: true,
  },
  { name: 'lint', title: 'format and lint', command: npx('biome', 'check', '--error-on-warnings', '.') },
  { name: 'types', title: 'type check', command: ['npm', 'run', '--silent', 'check'] },
  {
    name: 'layers',
    title: 'folders import what their floor allows, files never in a circle',
    command: [node, 'scripts/check-layers.mjs'],
  },
  {
    name: 'purity',
    title: 'cores touch no clock, timer or chance',
    command: [node, 'scripts/check-purity.mjs'],
  },
  { name: 'size', title: 'files stay readable', command: [node, 'scripts/check-size.mjs'] },
  { name: 'words', title: 'comments name their subject', command: [node, 'scripts/check-words.mjs'] },
  { name: 'package', title: 'contents of the package', command: [node, 'scripts/check-package.mjs'] },
  { name: 'docs', title: 'what the documents name is there', command: [node, 'scripts/check-docs.mjs'] },
  {
    name: 'unit',
    title: 'unit and integration tests',
    command: vitest('unit*'),
    after: ['peers'],
    counts: true,
  },
  {
    name: 'interop',
    title: 'tests with the kernel and real tools',
    command: vitest('interop'),
    after: ['peers'],
    counts: true,
    slow: true,
  },
  {
    name: 'labs',
    title: 'labs in namespaces, and the guides',
    command: vitest('labs'),
    after: ['peers'],
    counts: true,
    slow: true,
  },
  {
    name: 'install',
    title: 'the installed package',
    command: vitest('install'),
    after: ['peers'],
    counts: true,
    slow: true,
  },
  {
    name: 'fuzz',
    title: 'fuzz: the kept inputs and one fixed seed; with --nightly a new seed, 10 s for each parser',
    // A new seed may find an old fault, which is no reason to refuse this commit.
    command: ['scripts/fuzz', ...(IS_NIGHTLY ? ['--seconds=10'] : ['--seed=1', '--seconds=0.2'])],
    // Others take longer, and wait for the same.
    after: ['peers'],
    slow: true,
  },
  {
    name: 'nodes',
    title: 'simulations on Node 22, 24 and 26; sockets on 26, with --nightly on all',
    command: [node, 'scripts/project/on-nodes.mjs'],
    after: ['peers'],
    counts: true,
    slow: true,
  },
  {
    name: 'demo',
    title: 'the main job, as the README shows it',
    command: ['scripts/demo'],
    // It brings up a lab that they bring up, too.
    after: ['peers', 'labs'],
    slow: true,
  },
  { name: 'shim', title: 'native shim under the sanitizers', command: ['scripts/build-shim', '--sanitize'] },
  {
    name: 'mistakes',
    title: 'campaigns find the mistakes that are put into the code; with --nightly',
    command: vitest('mistakes'),
    nightly: true,
    counts: true,
    slow: true,
  },
  {
    name: 'repeats',
    title: 'long repetitions of what other tests show; with --nightly',
    command: vitest('repeats'),
    after: ['unit', 'interop', 'labs', 'demo'],
    nightly: true,
    counts: true,
    slow: true,
  },
  {
    name: 'captures',
    title: 'what tshark finds in captures, with the machine to itself',
    command: vitest('captures'),
    after: ['unit', 'interop', 'labs', 'install', 'fuzz', 'nodes', 'demo', 'shim', 'mistakes', 'repeats'],
    counts: true,
    slow: true,
  },
]

/** @type {readonly Stage[]} */
export const STAGES = [
  ...TESTS,
  {
    name: 'speed',
    title:
      'no figure has fallen by a tenth since the last release, with the machine to itself; with --nightly',
    command: ['scripts/check-speed'],
    after: TESTS.map(({ name }) => name),
    minutes: 300,
    nightly: true,
    slow: true,
  },
]

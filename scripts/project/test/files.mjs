// The kinds of test files. `scripts/test --all` runs every test of the product; these lists say where.

import { filesUnder } from '../check/source-text.mjs'

/** @param {string} root of the clone @returns {string[]} */
export const testFilesOf = root =>
  ['src', 'test'].flatMap(folder => filesUnder(root, folder, /\.test\.[cm]?[jt]sx?$/))

/** Folders whose tests pass without the distributed layer. */
export const CORE = [
  'src/stack',
  'src/node',
  'src/lab',
  'src/tools',
  'test/bench',
  'test/conformance',
  'test/heap',
  'test/hostile',
  'test/ipc',
  'test/net',
  'test/tcp',
]

/** A hundred nodes restart in one process, in real time. With a small share of a processor their connections time out. */
export const NEED_A_CORE = ['test/interop/guide/hundred-nodes.test.ts']

const INSTALLERS = 'test/interop/package/installers.test.ts'

/** They need the package registry, which a network of its own does not reach. */
const INSTALL = ['test/interop/package/install.test.ts', INSTALLERS]

/** Folders whose tests talk to the kernel or to other people's programs. Each file gets a network of its own. */
const INTEROP = ['test/interop', 'test/page', 'test/lab', 'test/gateway']

/** The files of each project of vitest. */
export const PATTERNS = {
  unit: {
    include: ['{src,test}/**/*.test.ts'],
    exclude: ['**/node_modules/**', ...INTEROP.map(folder => `${folder}/**`)],
  },
  interop: { include: INTEROP.map(folder => `${folder}/**/*.test.ts`), exclude: INSTALL },
  install: { include: INSTALL, exclude: [] },
}

/** @param {string} file @returns {keyof typeof PATTERNS} */
export function projectOf(file) {
  if (INSTALL.includes(file)) return 'install'
  return INTEROP.some(folder => file.startsWith(`${folder}/`)) ? 'interop' : 'unit'
}

/** Whether a test file may run the programs of test/packages. @param {string} file */
export const runsPrograms = file => /^test\/(interop|simulate)\//.test(file)

/**
 * Files that only boot Linux in QEMU, try every installer, or repeat a lab at full size. Only
 * `--release` runs any of their cases.
 */
export const BOOTS = [
  'test/interop/wireguard-kernel.test.ts',
  'test/interop/machines/kubernetes.test.ts',
  'test/lab/size.test.ts',
  INSTALLERS,
]

/** The costly tests of our tests, of their runner and of the site. They wait for `--release`. */
export const TOOLING = [
  'test/campaigns/clients-mistakes.test.ts',
  'test/campaigns/member-mistakes.test.ts',
  'test/campaigns/mistakes.test.ts',
  'test/campaigns/planned-mistakes.test.ts',
  'test/interop/package/count.test.ts',
  'test/interop/site.test.ts',
  'test/project/plain-vitest.test.ts',
  'test/project/test-verdict.test.ts',
  'test/store/raft/mistakes.test.ts',
]

/** @param {readonly string[]} files @returns {string[]} those that every run of CI has */
export const withoutTooling = files => files.filter(file => !TOOLING.includes(file))

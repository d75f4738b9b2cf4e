// npm runs this before it packs the package: for "npm pack", and for an install from git. Compiles dist/, and the native
// shim where no committed binary serves this machine. Node alone runs it, so that an install works without a shell.

import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../', import.meta.url))

/** @param {string} what @param {string} program @param {readonly string[]} args */
function run(what, program, args) {
  const { status, error } = spawnSync(program, args, { cwd: root, stdio: ['ignore', 2, 2] })
  if (status === 0) return true
  console.error(`prepare: ${what} failed${error ? `: ${error.message}` : ''}`)
  return false
}

/** npm passes its settings on in the environment. These undo the ones that would keep the build's packages away. */
const LOCAL_INSTALL = ['--global=false', '--location=project', '--include=dev', '--dry-run=false']

/** The packages are missing for "npm pack" in a fresh clone, and for a global install from git. */
function installPackages() {
  if (existsSync(`${root}node_modules/typescript`)) return true
  const args = ['ci', ...LOCAL_INSTALL, '--ignore-scripts', '--no-audit', '--no-fund']
  // pnpm and Yarn set this variable too, and cannot read npm's lock file.
  const installer = process.env['npm_execpath'] ?? ''
  if (installer.endsWith('npm-cli.js')) return run('npm ci', process.execPath, [installer, ...args])
  return run('npm ci', 'npm', args)
}

/** npm prepares a package from git twice; the second time nothing has changed. */
const compile = () => run('the build', process.execPath, ['scripts/build', '--if-changed'])

async function provideShim() {
  if (process.platform !== 'linux') return
  const { tryShim } = await import(new URL('../dist/host/shim.js', import.meta.url).href)
  if (tryShim(root) !== null || run('building the native addon', 'scripts/build-shim', ['--prebuild'])) return
  console.error(
    'prepare: everything but devices and namespaces works; for those install a C compiler and install putnext again',
  )
}

/**
 * To prepare a package from git, npm runs "npm install" in a temporary clone. Before npm 12, that inherits --global, and
 * replaces the package's global folder with a link to the clone. npm would unpack through the link, delete the clone and
 * report success. So this restores the folder, with the dependencies that npm had put there.
 */
function undoGlobalLink() {
  const { _PACOTE_NO_PREPARE_: isFromGit, npm_config_global_prefix: prefix } = process.env
  if (!isFromGit || !prefix) return
  const folder = join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules/putnext')
  if (!existsSync(folder) || realpathSync(folder) !== realpathSync(root)) return
  unlinkSync(folder)
  mkdirSync(folder)
  const { packages } = JSON.parse(readFileSync(`${root}package-lock.json`, 'utf8'))
  for (const [path, { dev, optional, devOptional }] of Object.entries(packages)) {
    const isRequired = path !== '' && !dev && !optional && !devOptional
    if (isRequired) cpSync(root + path, join(folder, path), { recursive: true })
  }
}

/** npm runs no "prepack" for an install from git. Its clone is temporary, so the pages need not be restored. */
const rewritePages = () =>
  !process.env['_PACOTE_NO_PREPARE_'] ||
  run('rewriting the links', process.execPath, ['scripts/project/build/packed-pages.mjs', 'rewrite'])

if (installPackages() && compile() && rewritePages()) {
  await provideShim()
  undoGlobalLink()
} else {
  process.exitCode = 1
}

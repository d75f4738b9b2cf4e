// Installs the npm packages of the clone if they differ from its lock files. scripts/setup runs this.
// Usage: node scripts/project/packages.mjs [--tests]

import { spawnSync } from 'node:child_process'
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'

/** Third-party programs that the tests run. As a separate project, they stay out of a user's install from git. */
const PROGRAMS = 'test/packages'
/** Folder in which Node finds the imports of all files in test/. */
const LINKS = 'test/node_modules'

const OPTIONS = ['--include=dev', '--ignore-scripts', '--no-audit', '--no-fund', '--no-update-notifier']

/** @param {string} folder @param {string} name */
const readJson = (folder, name) => JSON.parse(readFileSync(join(folder, name), 'utf8'))

/** @param {string} message @returns {never} */
function fail(message) {
  console.error(`setup: ${message}`)
  process.exit(1)
}

/** Compares the lock file with npm's record of node_modules. @param {string} folder of a project */
function isInstalled(folder) {
  if (!existsSync(join(folder, 'node_modules/.package-lock.json'))) return false
  const installed = readJson(folder, 'node_modules/.package-lock.json').packages
  return Object.entries(readJson(folder, 'package-lock.json').packages).every(
    ([path, { version, optional }]) =>
      path === '' || (path in installed ? installed[path].version === version : optional),
  )
}

/** Installs the locked versions, and leaves the lock file and the user's home as they are. @param {string} folder */
function install(folder) {
  if (isInstalled(folder)) return
  const packages = join(folder, 'node_modules')
  // npm would replace the link, or change a folder that other worktrees use.
  if (lstatSync(packages, { throwIfNoEntry: false })?.isSymbolicLink())
    fail(`${packages} is a link to other packages than the lock file names; remove the link`)
  console.error(`setup: installing the npm packages of ${join(folder, 'package.json')}`)
  const cache = mkdtempSync(join(tmpdir(), 'npm-'))
  const args = ['install', '--no-save', ...OPTIONS, '--cache', process.env['npm_config_cache'] ?? cache]
  const { status, stdout, stderr, error } = spawnSync('npm', args, { cwd: folder, encoding: 'utf8' })
  rmSync(cache, { recursive: true, force: true })
  if (status !== 0) fail(`npm cannot install the packages\n${error?.message ?? stdout + stderr}`)
}

/** Links only the programs themselves, since their dependencies would hide the versions that the root pins. */
function linkPrograms() {
  for (const name of Object.keys(readJson(PROGRAMS, 'package.json').devDependencies)) {
    const link = join(LINKS, name)
    if (existsSync(link)) continue
    rmSync(link, { force: true })
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(relative(dirname(link), join(PROGRAMS, 'node_modules', name)), link)
  }
}

install('.')
if (process.argv.includes('--tests')) {
  install(PROGRAMS)
  linkPrograms()
}

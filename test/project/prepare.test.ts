/** scripts/prepare.mjs with the real npm, in a project whose packages and build are stand-ins. */
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'

const dependencies = { library: 'file:library' }
const optionalDependencies = { 'for-aix': '1.0.0' }
const devDependencies = { typescript: 'file:compiler' }
const FILES = {
  'package.json': JSON.stringify({ dependencies, devDependencies }),
  'package-lock.json': JSON.stringify({
    lockfileVersion: 3,
    packages: {
      '': { dependencies, devDependencies },
      library: { version: '1.0.0', optionalDependencies },
      'node_modules/library': { resolved: 'library', link: true },
      'node_modules/for-aix': { version: '1.0.0', optional: true, os: ['aix'] },
      compiler: { name: 'typescript', version: '1.0.0', dev: true },
      'node_modules/typescript': { resolved: 'compiler', link: true, dev: true },
    },
  }),
  'library/package.json': JSON.stringify({ name: 'library', version: '1.0.0', optionalDependencies }),
  'compiler/package.json': '{ "name": "typescript", "version": "1.0.0" }',
  'compiler/index.js': 'module.exports = "compiled"',
  'scripts/build': 'require("node:fs").writeFileSync("built", require("typescript"))',
  'scripts/project/build/packed-pages.mjs':
    'import { writeFileSync } from "node:fs"; writeFileSync("pages", process.argv[2])',
  'dist/host/shim.js': 'exports.tryShim = () => ({})',
}

/** Runs the script in a new clone, to which the global folder has a link. @returns the clone and the path of the link */
function prepare(settings: Record<string, string>): { folder: string; linked: string } {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-prepare-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  cpSync(`${PACKAGE_ROOT}scripts/prepare.mjs`, join(folder, 'scripts/prepare.mjs'))
  const linked = join(folder, 'global/lib/node_modules/putnext')
  mkdirSync(dirname(linked), { recursive: true })
  symlinkSync(folder, linked)
  const env = {
    PATH: process.env['PATH'],
    HOME: folder,
    npm_config_global: 'true',
    npm_config_global_prefix: join(folder, 'global'),
    npm_config_prefix: join(folder, 'global'),
    npm_config_offline: 'true',
    npm_config_update_notifier: 'false',
    ...settings,
  }
  const { status, stderr } = spawnSync(process.execPath, ['scripts/prepare.mjs'], {
    cwd: folder,
    env,
    encoding: 'utf8',
  })
  expect(status, stderr).toBe(0)
  return { folder, linked }
}

it("installs the build's packages locally, whatever the installer has set, and keeps the link of npm link", () => {
  const { folder, linked } = prepare({
    NODE_ENV: 'production',
    npm_execpath: 'yarn.js',
    npm_config_location: 'global',
    npm_config_dry_run: 'true',
  })
  expect(readFileSync(join(folder, 'built'), 'utf8')).toBe('compiled')
  expect(readdirSync(linked)).toContain('built')
  expect(readdirSync(folder)).not.toContain('pages')
})

it("in a global install from git, replaces the link to npm's temporary clone by a folder with the dependencies", () => {
  const { folder, linked } = prepare({ _PACOTE_NO_PREPARE_: 'git+file:///clone' })
  expect(readFileSync(join(folder, 'pages'), 'utf8')).toBe('rewrite')
  expect(readdirSync(linked)).not.toContain('built')
  expect(readdirSync(join(linked, 'node_modules'))).toEqual(['library'])
})

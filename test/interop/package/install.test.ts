/** The package as a user gets it: installed outside of any clone, from git and from a tarball, without a compiler. */
import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { NPM_OPTIONS, UserShell } from './user-shell.ts'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
const INSTALL_LIMIT_MS = 600_000
const OLD_NODE = join(ROOT, 'build/peers/node_modules/node-24/bin/node')
const readJson = (path: string) => JSON.parse(readFileSync(join(ROOT, path), 'utf8'))
const LOCKED = Object.keys(readJson('package-lock.json').packages)
/** A tool of the root may itself depend on one of these programs, as Puppeteer does on basic-ftp. */
const TEST_PACKAGES = Object.keys(readJson('test/packages/package.json').devDependencies).filter(
  name => !LOCKED.some(path => path.endsWith(`node_modules/${name}`)),
)
const PING = `npx putnext lab up node_modules/putnext/docs/examples/labs/inetd.yaml
  trap 'node_modules/.bin/putnext lab down inetd' EXIT
  node_modules/.bin/putnext lab exec inetd/n1 -- ping -c1 10.77.1.2`

const installed = (command: string): string =>
  spawnSync('sh', ['-c', `command -v ${command}`], { encoding: 'utf8' }).stdout.trim()
const cannot = ['npm', 'git'].filter(command => installed(command) === '').map(name => `no ${name}`)
const reason = missing('shim', 'namespaces', 'tun') || cannot.join(', ')

let directory = ''
let shell: UserShell

/** The packages that npm has downloaded, by the index of its cache, which was empty. */
function fetched(): string[] {
  const index = readdirSync(join(directory, 'cache/_cacache/index-v5'), {
    recursive: true,
    withFileTypes: true,
  })
  return index
    .filter(entry => entry.isFile())
    .map(entry => readFileSync(join(entry.parentPath, entry.name), 'utf8'))
    .flatMap(text => /"key":"[^"]*?\/((?:@[^/"]+\/)?[^/"]+)\/-\/[^"]*\.tgz"/.exec(text)?.[1] ?? [])
}

describe.skipIf(reason !== '')(titleWithSkipReason('an installed package', reason), () => {
  beforeAll(() => {
    directory = mkdtempSync(join(memoryFolder(), 'putnext-install-'))
    shell = new UserShell(directory)
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  /** What npm is to install, by the way that it comes. */
  const sources = {
    git: () => {
      // Npm clones twice, and would copy the whole history each time. From a git host it fetches one commit too.
      const clone = [
        'git',
        'clone',
        '--quiet',
        '--bare',
        '--depth=1',
        // The search for deltas would be most of git's work.
        '--upload-pack=git -c pack.window=0 -c pack.compression=0 upload-pack',
        '--config=pack.window=0',
        pathToFileURL(ROOT).href,
        'putnext.git',
      ]
      shell.run(directory, clone)
      return `git+${pathToFileURL(join(directory, 'putnext.git'))}`
    },
    tarball: () => shell.pack(),
  }

  it.each(['tarball', 'git'] as const)(
    'from %s: no program of test/packages is fetched; the command, a node that the kernel pings, and a program work',
    way => {
      const project = join(directory, way)
      mkdirSync(project)
      writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }')
      shell.run(project, ['npm', 'install', ...NPM_OPTIONS, sources[way]()])
      const own = join(project, 'node_modules/putnext')
      expect(existsSync(join(own, 'build')), 'the binary that a clone has built').toBe(false)

      if (way === 'git') expect(fetched()).toContain('rolldown')
      else
        expect(readdirSync(join(project, 'node_modules')).filter(name => name[0] !== '.')).toEqual([
          'putnext',
        ])
      expect(fetched().filter(name => TEST_PACKAGES.includes(name))).toEqual([])

      expect(shell.runApart(project, ['sh', '-ec', PING])).toContain('1 received')

      copyFileSync(join(own, 'docs/examples/programs/two-nodes.mjs'), join(project, 'program.mjs'))
      expect(shell.run(project, [process.execPath, 'program.mjs'])).toContain('hello, stack (from 10.0.0.1:7')
    },
    INSTALL_LIMIT_MS,
  )
})

const old = existsSync(OLD_NODE) ? '' : 'scripts/install-peers could not bring Node 24'
describe.skipIf(old !== '')(titleWithSkipReason('an older Node', old), () => {
  it('is told which one is needed, in one sentence', () => {
    const main = join(ROOT, 'dist/cli/main.js')
    const { status, stdout, stderr } = spawnSync(OLD_NODE, [main, 'lab', 'up'], { encoding: 'utf8' })
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' })
    expect(stderr).toMatch(/^putnext needs Node\.js 26 or later, and this is 24\.[\d.]+; .+\n$/)
  })
})

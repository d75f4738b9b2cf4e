/**
 * Every way to install that docs/install.md describes, and the real Bun and Deno. An install from git takes the last
 * commit, and builds it.
 */
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { releaseOnly } from '../../support/run-size.ts'
import { ALL_RESULTS, readResults, resultsUnder, USER_PROGRAM } from './user-program.ts'
import { NPM_OPTIONS, UserShell } from './user-shell.ts'

const LIMIT_MS = 900_000
const CLONE = PACKAGE_ROOT.replace(/\/$/, '')
const GIT = `git+${pathToFileURL(CLONE)}`
const YARN_4 = `${PACKAGE_ROOT}test/node_modules/@yarnpkg/cli-dist/bin/yarn.js`

/** These are large, and only this test fetches them. */
const TOOLS = {
  'npm-11': 'npm:npm@11.21.3',
  'npm-12': 'npm:npm@12.2.3',
  'pnpm-10': 'npm:pnpm@10.34.11',
  'pnpm-12': 'npm:@pnpm/exe.linux-x64@12.32.0',
  'yarn-1': 'npm:yarn@1.22.22',
  bun: 'npm:@oven/bun-linux-x64@1.5.0',
  deno: 'npm:@deno/linux-x64-glibc@2.9.10',
}

/** The README's lab and module, and a program under `exec`. The arguments are the command `putnext`. */
const COMMANDS = `"$@" lab up "$DOCS/examples/labs/inetd.yaml"
  trap '"$@" lab down inetd' EXIT
  "$@" lab exec inetd/n1 -- ping -c 1 -s 1000 10.77.1.2
  cp "$DOCS/examples/modules/black-hole.mjs" .
  "$@" plumb inetd/n1 push self ./black-hole.mjs
  "$@" lab exec inetd/n1 -- ping -c 1 -s 1000 -W 1 10.77.1.2 || echo the large packet is lost
  "$@" lab exec inetd/n1 -- ping -c 1 -s 100 10.77.1.2
  "$@" exec --impair delay=10ms -- echo exec has run`
const PRINTED = /1008 bytes from.*the large packet is lost.*108 bytes from.*exec has run/s

interface Installer {
  readonly name: string
  /** The command, without the package. */
  readonly add: () => string[]
  readonly env?: () => NodeJS.ProcessEnv
  /** Arguments for an install from git, if the address alone is not enough. */
  readonly gitArguments?: readonly string[]
  /** Files that allow an install from git. */
  readonly gitFiles?: (commit: string) => Record<string, string>
  readonly kind?: 'global' | 'pnp'
}

let directory = ''
let shell: UserShell
let tarball = ''
let registry = ''

const tool = (path: string): string => join(directory, 'tools/node_modules', path)
const npm = (major: number): string[] => [
  'node',
  tool(`npm-${major}/bin/npm-cli.js`),
  'install',
  ...NPM_OPTIONS,
]
const GLOBALLY = ['--global', '--prefix', 'global']

const INSTALLERS: readonly Installer[] = [
  { name: 'npm 11', add: () => npm(11) },
  { name: 'npm 12', add: () => npm(12), gitArguments: ['--allow-git=all', GIT] },
  { name: 'npm 11, globally', add: () => [...npm(11), ...GLOBALLY], kind: 'global' },
  {
    name: 'npm 12, globally',
    add: () => [...npm(12), ...GLOBALLY],
    gitArguments: ['--allow-git=all', GIT],
    kind: 'global',
  },
  {
    name: 'pnpm 10',
    add: () => ['node', tool('pnpm-10/bin/pnpm.cjs'), 'add'],
    gitFiles: commit => ({ 'pnpm-workspace.yaml': `onlyBuiltDependencies: ["putnext@${GIT}#${commit}"]` }),
  },
  {
    name: 'pnpm 12',
    add: () => [tool('pnpm-12/pnpm'), 'add'],
    gitFiles: commit => ({ 'pnpm-workspace.yaml': `allowBuilds: { "putnext@${GIT}#${commit}": true }` }),
  },
  {
    name: 'Yarn 1',
    add: () => ['node', tool('yarn-1/bin/yarn.js'), 'add'],
    env: () => ({ YARN_REGISTRY: registry }),
  },
  {
    name: 'Yarn 4',
    add: () => ['node', YARN_4, 'add'],
    env: () => ({ YARN_NPM_REGISTRY_SERVER: registry, YARN_ENABLE_TELEMETRY: '0' }),
    // Yarn 4 cannot parse an address without a host. Git ignores the host of a file address.
    gitArguments: [`putnext@git+file://127.0.0.1${pathToFileURL(CLONE).pathname}`],
    gitFiles: () => ({ '.yarnrc.yml': 'approvedGitRepositories: ["file://127.0.0.1/**"]' }),
    kind: 'pnp',
  },
]

function makeProject(files: Record<string, string> = {}): string {
  const project = mkdtempSync(join(directory, 'project-'))
  for (const [name, text] of Object.entries({ 'package.json': '{ "private": true }', ...files }))
    writeFileSync(join(project, name), text)
  copyFileSync(USER_PROGRAM, join(project, 'program.mjs'))
  return project
}

function expectMainJob(project: string, { kind, env }: Installer): void {
  const run = (command: string[], more = {}): string =>
    shell.runApart(project, command, { ...env?.(), ...more })
  const node = kind === 'pnp' ? ['node', YARN_4, 'node'] : ['node']
  const commands = {
    local: ['node_modules/.bin/putnext'],
    global: ['global/bin/putnext'],
    pnp: ['node', YARN_4, 'putnext'],
  }
  const own =
    kind === 'global'
      ? join(project, 'global/lib/node_modules/putnext')
      : dirname(run([...node, '-p', 'require.resolve("putnext/package.json")']).trim())

  const printed = run(['sh', '-ec', COMMANDS, 'sh', ...commands[kind ?? 'local']], {
    DOCS: join(own, 'docs'),
  })
  expect(printed).toMatch(PRINTED)

  // As "npm link putnext" does.
  if (kind === 'global') symlinkSync(dirname(own), join(project, 'node_modules'))
  expect(readResults(run([...node, 'program.mjs', ...Object.keys(ALL_RESULTS)]))).toEqual(ALL_RESULTS)
}

const reason =
  releaseOnly() ||
  missing('shim', 'namespaces', 'tun') ||
  (process.arch === 'x64' ? '' : 'the tools are for x64')

describe.skipIf(reason !== '')(
  titleWithSkipReason('installers and runtimes', reason),
  { timeout: LIMIT_MS },
  () => {
    beforeAll(() => {
      directory = mkdtempSync(join(tmpdir(), 'putnext-installers-'))
      shell = new UserShell(directory)
      registry = shell.run(directory, ['npm', 'config', 'get', 'registry']).trim()
      // pnpm and Yarn keep their stores in these folders.
      for (const name of ['XDG_DATA_HOME', 'XDG_STATE_HOME']) shell.env[name] = directory
      const tools = join(directory, 'tools')
      mkdirSync(tools)
      writeFileSync(join(tools, 'package.json'), JSON.stringify({ dependencies: TOOLS }))
      shell.run(tools, ['npm', 'install', '--ignore-scripts', '--no-bin-links', ...NPM_OPTIONS])
      tarball = shell.pack()
    }, LIMIT_MS)
    afterAll(() => rmSync(directory, { recursive: true, force: true }), LIMIT_MS)

    it.each(INSTALLERS)('from the tarball with $name, the main job runs', installer => {
      const project = makeProject()
      shell.run(project, [...installer.add(), tarball], installer.env?.())
      expectMainJob(project, installer)
    })

    it.each(INSTALLERS)('from git with $name, the main job runs', installer => {
      const project = makeProject(installer.gitFiles?.(shell.run(CLONE, ['git', 'rev-parse', 'HEAD']).trim()))
      const source = installer.gitArguments ?? [GIT]
      shell.run(project, [...installer.add(), ...source], installer.env?.())
      expectMainJob(project, installer)
    })

    it.each([
      ['Bun', 'bun/bin/bun', []],
      ['Deno', 'deno/deno', ['run', '--allow-all']],
    ])(
      'under %s a node starts, and the command and the parts that need Node refuse',
      (name, path, options) => {
        const project = makeProject()
        shell.run(project, [...npm(11), tarball])
        const quiet = { DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1' }
        const results = resultsUnder(name)
        const program = [tool(path), ...options, 'program.mjs', ...Object.keys(results)]
        expect(readResults(shell.runApart(project, program, quiet))).toEqual(results)

        const command = [...options, 'node_modules/putnext/dist/cli/main.js', '--version']
        const ended = spawnSync(tool(path), command, {
          cwd: project,
          env: { ...shell.env, ...quiet },
          encoding: 'utf8',
        })
        expect(ended).toMatchObject({
          status: 1,
          stderr: expect.stringContaining(`does not work under ${name}`),
        })
      },
    )
  },
)

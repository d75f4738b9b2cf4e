/** Runs programs as a user does, outside of any clone. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { THRIFTY_COMPILER } from '../../support/compiler.ts'

export const NPM_OPTIONS = ['--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error']

/**
 * Variables that vitest and `npm run` set. Those with which the machine reaches its registry stay: NODE_EXTRA_CA_CERTS,
 * and npm's settings for it.
 */
const OF_THE_TEST_RUN =
  /^(VITEST|NODE_(COMPILE_CACHE|ENV|OPTIONS|PATH)$|npm_(?!config_(registry|ca|cafile|strict_ssl|(https_|no)?proxy)$))/

export class UserShell {
  /** No vitest around what a user starts, and no compiler: `CC` names one that is not there. */
  readonly env: NodeJS.ProcessEnv
  readonly directory: string

  /** @param directory - an empty folder for caches and state */
  constructor(directory: string) {
    this.directory = directory
    this.env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !OF_THE_TEST_RUN.test(name))),
      ...THRIFTY_COMPILER,
      // Further threads of npm mostly wake each other.
      UV_THREADPOOL_SIZE: '1',
      CC: 'none',
      TMPDIR: directory,
      PUTNEXT_STATE_DIR: join(directory, 'state'),
      npm_config_cache: join(directory, 'cache'),
      XDG_CACHE_HOME: directory,
    }
  }

  /** Fails the test unless the command succeeds. @returns its standard output */
  run(cwd: string, [program = '', ...args]: readonly string[], env: NodeJS.ProcessEnv = {}): string {
    const options = { cwd, env: { ...this.env, ...env }, encoding: 'utf8' } as const
    const { status, stdout, stderr } = spawnSync(program, args, options)
    expect(status, `${program} ${args.join(' ')}\n${stdout}${stderr}`).toBe(0)
    return stdout
  }

  /** Runs a command in a network of its own. Only installers need the machine's network. */
  runApart(cwd: string, command: readonly string[], env: NodeJS.ProcessEnv = {}): string {
    return this.run(cwd, [`${PACKAGE_ROOT}scripts/project/test/apart`, ...command], env)
  }

  /** Packs dist/ as it is, since other tests use it. An install from git runs "prepare". @returns the tarball's path */
  pack(): string {
    const folder = join(this.directory, 'packed')
    mkdirSync(folder)
    this.run(PACKAGE_ROOT, ['npm', 'pack', '--ignore-scripts', '--pack-destination', folder, ...NPM_OPTIONS])
    return join(folder, readdirSync(folder)[0]!)
  }
}

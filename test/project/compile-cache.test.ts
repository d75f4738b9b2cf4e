/** The start of the command with Node's compile cache, with a small program in its place. */
import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import module from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { NEWER_NODE, titled } from '../../src/stack/host/testing/requirements.ts'
import { ROOT } from './tree.ts'

const COMMAND = `import module from "node:module";
import { dirname } from "node:path";
const folder = module.getCompileCacheDir?.();
console.log(folder ? dirname(folder) : "none");
`
/**
 * Timers of equal length fire in the order in which they were set. A shell sends the signal, because Node writes the
 * cache before it kills itself.
 */
const KILLED = `import { execSync } from "node:child_process";
if (process.env.KILL) setTimeout(() => execSync("kill -KILL " + process.pid), 1000);
`
const NOBODY = 65_534
const noCache = 'flushCompileCache' in module ? '' : NEWER_NODE
const notRoot = process.geteuid?.() === 0 ? '' : 'not root'

let root = ''
const at = (path: string): string => join(root, path)
const namesIn = (path: string): string[] => readdirSync(at(path), { recursive: true, encoding: 'utf8' })

function start(variables: NodeJS.ProcessEnv = {}) {
  const env = { HOME: at('users/anne'), ...variables }
  return spawnSync(process.execPath, [at('dist/cli/main.js')], { cwd: root, env, encoding: 'utf8' })
}

/** The folder that the command uses, from the root of the test. */
function cacheOf(variables: NodeJS.ProcessEnv = {}): string {
  const { status, stdout, stderr } = start(variables)
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  return stdout.trim().replace(`${root}/`, '')
}

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-compile-')))
  mkdirSync(at('users/anne'), { recursive: true, mode: 0o755 })
  for (const path of ['dist/cli/main.js', 'dist/cli/cached-start.js']) cpSync(join(ROOT, path), at(path))
  writeFileSync(at('package.json'), '{ "type": "module" }')
  writeFileSync(at('dist/cli/run-process.js'), COMMAND)
})
afterEach(() => rmSync(root, { recursive: true }))

it('starts without a home, and makes none', () => {
  for (const HOME of [undefined, 'users/anne', at('users/anne/missing')])
    expect(cacheOf({ HOME })).toBe('none')
  expect(namesIn('users/anne')).toEqual([])
})

describe.skipIf(noCache !== '')(titled('the compile cache', noCache), () => {
  it('is written even by a process that is killed, and serves the next one', () => {
    writeFileSync(at('dist/cli/run-process.js'), KILLED)
    expect(start({ KILL: '1' }).signal).toBe('SIGKILL')
    expect(start({ NODE_DEBUG_NATIVE: 'COMPILE_CACHE' }).stderr).toMatch(/run-process\.js was accepted/)
  })

  it('lies where the variables say', () => {
    expect(cacheOf({ NODE_DISABLE_COMPILE_CACHE: '1' })).toBe('none')
    expect(cacheOf({ NODE_COMPILE_CACHE: at('chosen') })).toBe('chosen')
    expect(cacheOf({ XDG_CACHE_HOME: at('caches') })).toBe('caches/putnext')
    expect(namesIn('users/anne')).toEqual([])
    expect(cacheOf()).toBe('users/anne/.cache/putnext')
  })

  it('of a clone lies in the clone, and is not used if others can write there', () => {
    mkdirSync(at('build/code-cache'), { recursive: true, mode: 0o755 })
    expect(cacheOf()).toBe('build/code-cache/putnext')
    chmodSync(at('build'), 0o777)
    expect(cacheOf()).toBe('none')
    expect(namesIn('users/anne')).toEqual([])
  })

  const FOLDERS = ['users', 'users/anne/.cache', 'users/anne/.cache/putnext']

  it.each(FOLDERS)('is not used if others can write to %s', folder => {
    mkdirSync(at('users/anne/.cache/putnext'), { recursive: true, mode: 0o700 })
    for (const mode of [0o770, 0o707]) {
      chmodSync(at(folder), mode)
      expect(cacheOf()).toBe('none')
    }
  })

  it('is judged by where a link leads, and may not be a link itself', () => {
    mkdirSync(at('elsewhere/caches'), { recursive: true, mode: 0o700 })
    symlinkSync(at('elsewhere/caches'), at('users/anne/.cache'))
    expect(cacheOf()).toBe('elsewhere/caches/putnext')
    chmodSync(at('elsewhere'), 0o777)
    expect(cacheOf()).toBe('none')
    symlinkSync(at('users/anne'), at('putnext'))
    expect(cacheOf({ XDG_CACHE_HOME: root })).toBe('none')
  })

  describe.skipIf(notRoot !== '')(titled('of root', notRoot), () => {
    it.each(FOLDERS)('is not used if %s belongs to another user', folder => {
      mkdirSync(at('users/anne/.cache/putnext'), { recursive: true, mode: 0o700 })
      chownSync(at(folder), NOBODY, NOBODY)
      expect(cacheOf()).toBe('none')
    })

    it("is not made in another user's home, which sudo may keep", () => {
      chownSync(at('users/anne'), NOBODY, NOBODY)
      expect(cacheOf()).toBe('none')
      expect(namesIn('users/anne')).toEqual([])
    })
  })
})

/** The start of the command from its compile cache, with a small program in its place. */
import { execFile, spawnSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { bindNames } from '../../scripts/project/build/bind.mjs'
import { passOn } from '../../src/entry/start/cache-folder.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../support/until.ts'
import { ROOT } from './tree.ts'

const CHUNK = `import { hostname } from "node:os";
globalThis.runs = (globalThis.runs ?? 0) + 1;
class Thing {}
const word = "old €";
const hostNow = () => hostname();
const isScript = typeof $imported !== "undefined";
const url = import.meta.url;
const fail = () => [import.meta.url, new Error().stack][1];
export { Thing, fail, hostNow, isScript, url, word };
`
const COMMAND = `import os from "node:os";
import { syncBuiltinESMExports } from "node:module";
import { Thing, fail, hostNow, isScript, url, word } from "../chunks/a.js";
os.hostname = () => "replaced";
syncBuiltinESMExports();
const user = await import(new URL("../../user.js", import.meta.url).href);
const place = /:(\\d+:\\d+)/.exec(fail().split(url)[1])[1];
console.log(JSON.stringify({ isScript, word, host: hostNow(), isShared: user.Thing === Thing, runs, place }));
`
const AS_A_MODULE = {
  isScript: false,
  word: 'old €',
  host: 'replaced',
  isShared: true,
  runs: 1,
  place: '8:38',
}
const AS_A_SCRIPT = { ...AS_A_MODULE, isScript: true }
const CACHE = 'users/anne/.cache/putnext'
const NOBODY = 65_534
const notRoot = process.geteuid?.() === 0 ? '' : 'not root'

let root = ''
const at = (path: string): string => join(root, path)
const namesIn = (path: string): string[] => readdirSync(at(path), { recursive: true, encoding: 'utf8' })

function start(variables: NodeJS.ProcessEnv = {}, ...before: string[]): typeof AS_A_MODULE {
  const env = { HOME: at('users/anne'), ...variables }
  const [program, ...args] = [...before, process.execPath, at('dist/cli/main.js')]
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: root, env, encoding: 'utf8' })
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  return JSON.parse(stdout)
}

const entriesIn = (path: string): string[] => namesIn(path).filter(name => /(^|\/)a\.[\da-f]+$/.test(name))
const entryOfChunk = (): string => at(`${CACHE}/${entriesIn(CACHE)[0]}`)
/** An entry that is written again is a new file. */
const versionsOfEntries = (): string[] =>
  namesIn(CACHE).map(name => `${name} ${statSync(at(`${CACHE}/${name}`)).ctimeMs}`)

/** The folder that the command uses, from the root of the test. */
function cacheOf(variables: NodeJS.ProcessEnv = {}): string {
  const { isScript } = start(variables)
  const entries = entriesIn('.').map(name => realpathSync(at(name)))
  for (const entry of entries) rmSync(entry, { force: true })
  expect(isScript).toBe(entries.length > 0)
  return isScript ? dirname(entries[0]!).replace(`${root}/`, '') : 'none'
}

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'putnext compile ')))
  mkdirSync(at('users/anne'), { recursive: true, mode: 0o755 })
  for (const path of ['dist/cli/main.js', 'dist/cli/start.js']) cpSync(join(ROOT, path), at(path))
  writeFileSync(at('package.json'), '{ "type": "module" }')
  writeFileSync(at('dist/cli/run-process.js'), COMMAND)
  mkdirSync(at('dist/chunks'))
  writeFileSync(at('dist/chunks/a.js'), bindNames(CHUNK))
  writeFileSync(at('user.js'), 'export { Thing } from "./dist/chunks/a.js"')
})
afterEach(() => rmSync(root, { recursive: true }))

it('starts without a home, and makes none', () => {
  for (const HOME of [undefined, 'users/anne', at('users/anne/missing')])
    expect(cacheOf({ HOME })).toBe('none')
  expect(namesIn('users/anne')).toEqual([])
})

describe('cached code', () => {
  it("acts as its module does, shares its classes with a user's module, and is written once", () => {
    expect(start({ NODE_DISABLE_COMPILE_CACHE: '1' })).toEqual(AS_A_MODULE)
    expect(start()).toEqual(AS_A_SCRIPT)
    const written = versionsOfEntries()
    expect(written).toHaveLength(2)
    expect(start()).toEqual(AS_A_SCRIPT)
    expect(versionsOfEntries()).toEqual(written)
  })

  it('is kept for each set of flags of V8', () => {
    const command = `import { setFlagsFromString } from "node:v8";
if (process.env.TUNE) setFlagsFromString("--heap-growing-percent=300");
console.log((await import("../chunks/a.js")).isScript);`
    writeFileSync(at('dist/cli/run-process.js'), command)
    const both = () => [start(), start({ TUNE: '1' }), versionsOfEntries()]
    expect(both()).toEqual(both())
    expect(entriesIn(CACHE)).toHaveLength(2)
  })

  it('gives way to the modules for source maps, hooks and coverage, but not for a larger heap', () => {
    for (const NODE_OPTIONS of ['--enable-source-maps', '--no-warnings --import=node:os'])
      expect(start({ NODE_OPTIONS })).toEqual(AS_A_MODULE)
    expect(start({ NODE_V8_COVERAGE: at('coverage') })).toEqual(AS_A_MODULE)
    expect(start({ NODE_OPTIONS: '--max-old-space-size=500' })).toEqual(AS_A_SCRIPT)
  })

  it('stops at a breakpoint of a debugger that comes later', () => {
    const command = `import { Session } from "node:inspector";
import { hostNow, isScript, url } from "../chunks/a.js";
const session = new Session();
session.connect();
session.on("Debugger.paused", ({ params }) => console.log(JSON.stringify([isScript, params.callFrames[0].functionName])));
session.post("Debugger.enable");
session.post("Debugger.setBreakpointByUrl", { url, lineNumber: 4, columnNumber: 22 });
hostNow();`
    writeFileSync(at('dist/cli/run-process.js'), command)
    expect([start(), start()]).toEqual([
      [true, 'hostNow'],
      [true, 'hostNow'],
    ])
  })

  it('follows a change of its file, even one that keeps the size and the time', () => {
    for (const word of ['old €', 'new €']) {
      writeFileSync(at('dist/chunks/a.js'), bindNames(CHUNK.replace('old €', word)))
      utimesSync(at('dist/chunks/a.js'), 1, 1)
      expect(start()).toEqual({ ...AS_A_SCRIPT, word })
    }
    expect(entriesIn(CACHE)).toHaveLength(1)
  })

  it('is replaced if it is cut off or has a wrong byte', () => {
    start()
    const whole = readFileSync(entryOfChunk())
    const changed = [0, whole.indexOf('hostname'), whole.lastIndexOf('runs'), whole.length - 40].map(place =>
      whole.map((byte, index) => (index === place ? byte ^ 1 : byte)),
    )
    for (const damaged of [...changed, whole.subarray(0, 0), whole.subarray(0, -100)]) {
      writeFileSync(entryOfChunk(), damaged)
      expect(start()).toEqual(AS_A_SCRIPT)
      expect(readFileSync(entryOfChunk()).equals(damaged)).toBe(false)
    }
  })

  it('leaves nothing behind if there is no room for it', () => {
    expect(start({}, '/bin/sh', '-c', 'ulimit -f 1; exec "$@"', 'sh')).toEqual(AS_A_SCRIPT)
    expect(namesIn(CACHE)).toEqual([])
  })

  it('may be written by many processes at once, and is whole afterwards', async () => {
    const options = { env: { HOME: at('users/anne') } }
    const run = () => promisify(execFile)(process.execPath, [at('dist/cli/main.js')], options)
    for (const { stdout, stderr } of await Promise.all(Array.from({ length: 8 }, run)))
      expect([JSON.parse(stdout), stderr]).toEqual([AS_A_SCRIPT, ''])
    const written = versionsOfEntries()
    expect(written).toHaveLength(2)
    expect(start()).toEqual(AS_A_SCRIPT)
    expect(versionsOfEntries()).toEqual(written)
  })

  it('may be read-only for an ordinary user, with entries that are current, stale or missing', () => {
    // Root may write anywhere, so it becomes another user.
    const isRoot = notRoot === ''
    const drop = isRoot ? `process.setgid(${NOBODY}); process.setuid(${NOBODY});` : ''
    writeFileSync(
      at('dist/cli/main.js'),
      `${drop} await (await import("./start.js")).start("cli/run-process.js")`,
    )
    if (isRoot) for (const name of ['.', ...namesIn('.')]) chownSync(at(name), NOBODY, NOBODY)
    const startReadOnly = (): typeof AS_A_MODULE => {
      const before = versionsOfEntries()
      chmodSync(at(CACHE), 0o500)
      try {
        return start()
      } finally {
        chmodSync(at(CACHE), 0o700)
        expect(versionsOfEntries()).toEqual(before)
      }
    }
    start()
    expect(startReadOnly()).toEqual(AS_A_SCRIPT)
    writeFileSync(at('dist/chunks/a.js'), bindNames(CHUNK.replace('old €', 'new €')))
    expect(startReadOnly()).toEqual({ ...AS_A_SCRIPT, word: 'new €' })
    rmSync(entryOfChunk())
    expect(startReadOnly()).toEqual({ ...AS_A_SCRIPT, word: 'new €' })
  })

  it('pushes out the oldest entries beyond 100 MB', () => {
    mkdirSync(at(CACHE), { recursive: true, mode: 0o700 })
    for (const time of [1, 2, 3]) {
      const path = at(`${CACHE}/old-${time}`)
      writeFileSync(path, '')
      truncateSync(path, 40_000_000)
      utimesSync(path, time, time)
    }
    start()
    expect(namesIn(CACHE).filter(name => name.startsWith('old'))).toEqual(['old-2', 'old-3'])
  })
})

it("a user's file gets each entry point from the cache", () => {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const names = Object.keys(exports)
    .filter(name => !/simulate|testing|json/.test(name))
    .map(name => `putnext${name.slice(1)}`)
  const imports = names.map((name, index) => `import * as e${index} from '${name}'`).join('\n')
  const list = `console.log(JSON.stringify([${names.map((_, index) => `Object.keys(e${index})`)}]))`
  // A chunk that Node loads as a module is listed, and so spoils the output. The hook sees only the later imports.
  const listChunks = `import { registerHooks } from 'node:module'
registerHooks({ load: (url, context, next) => (url.includes('/chunks/') && console.log(url), next(url, context)) })
await import('./entries.mjs')`
  writeFileSync(at('entries.mjs'), `${imports}\n${list}`)
  writeFileSync(at('module.mjs'), `/*\n${imports}\n*/\n${listChunks}\nprocess.exit()`)
  mkdirSync(at('node_modules'))
  symlinkSync(ROOT, at('node_modules/putnext'))
  writeFileSync(at('n1.yaml'), 'version: 1\nname: n1\nmodules: [./module.mjs]\n')
  const env = { HOME: at('users/anne'), NODE_COMPILE_CACHE: at('chosen'), PUTNEXT_STATE_DIR: root }
  const output = (...args: string[]): string =>
    spawnSync(process.execPath, args, { cwd: root, env, encoding: 'utf8', timeout: HANG_MS }).stdout
  const plain = output('entries.mjs')
  expect(plain).toContain('definePacketModule')
  expect(output(join(ROOT, 'dist/cli/main.js'), 'node', 'run', 'n1.yaml')).toBe(plain)
})

it("a user's TypeScript is stripped once for each text", () => {
  const loader = pathToFileURL(join(ROOT, 'dist/node/module-loader.js'))
  const command = `const { importFile } = await import("${loader}");
const { word } = (await importFile("./user.mts", ".")).exported;
console.log(JSON.stringify([word, process.moduleLoadList.some(name => name.includes("amaro"))]));`
  writeFileSync(at('dist/cli/run-process.js'), command)
  for (const word of ['old €', 'new €']) {
    writeFileSync(at('user.mts'), `export const word: string = '${word}'`)
    utimesSync(at('user.mts'), 1, 1)
    expect([start(), start()]).toEqual([
      [word, true],
      [word, false],
    ])
  }
})

describe('the compile cache', () => {
  it('lies where the variables say', () => {
    expect(cacheOf({ NODE_DISABLE_COMPILE_CACHE: '1' })).toBe('none')
    expect(cacheOf({ NODE_COMPILE_CACHE: at('chosen') })).toBe('chosen/putnext')
    expect(cacheOf({ XDG_CACHE_HOME: at('caches') })).toBe('caches/putnext')
    expect(namesIn('users/anne')).toEqual([])
    expect(cacheOf()).toBe('users/anne/.cache/putnext')
  })

  it('of a clone lies in the clone, or in the home if others can write to the clone', () => {
    mkdirSync(at('build/code-cache'), { recursive: true, mode: 0o755 })
    expect(cacheOf()).toBe('build/code-cache/putnext')
    expect(namesIn('users/anne')).toEqual([])
    chmodSync(at('build'), 0o775)
    expect(cacheOf()).toBe('users/anne/.cache/putnext')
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

  describe('that a command has checked and passed on', () => {
    /** Hides the folder from the usual search, as a user namespace does. */
    function passedOn(): NodeJS.ProcessEnv {
      expect(cacheOf()).toBe(CACHE)
      return { ...passOn(at(CACHE)), HOME: '' }
    }

    it('is used if there is no other', () => {
      const variables = passedOn()
      expect(cacheOf(variables)).toBe(CACHE)
      expect(cacheOf({ ...variables, XDG_CACHE_HOME: at('caches') })).toBe('caches/putnext')
    })

    it('is not used if it is turned off, open to others, gone or replaced', () => {
      const variables = passedOn()
      const isUsed = (more = {}): boolean => start({ ...variables, ...more }).isScript
      expect(isUsed({ NODE_DISABLE_COMPILE_CACHE: '1' })).toBe(false)
      chmodSync(at(CACHE), 0o770)
      expect(isUsed()).toBe(false)
      renameSync(at(CACHE), at('moved'))
      expect(isUsed()).toBe(false)
      mkdirSync(at(CACHE), { mode: 0o700 })
      expect(isUsed()).toBe(false)
    })

    it.skipIf(notRoot !== '')(titleWithSkipReason('is not used by another user', notRoot), () => {
      const variables = passedOn()
      chownSync(at(CACHE), NOBODY, NOBODY)
      expect(start(variables).isScript).toBe(false)
    })
  })

  describe.skipIf(notRoot !== '')(titleWithSkipReason('of root', notRoot), () => {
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

/** Reports all that a user's code loads or reads in this thread. The hash of the build covers Putnext's own code. */
import childProcess from 'node:child_process'
import { subscribe } from 'node:diagnostics_channel'
import fs from 'node:fs'
import Module, { isBuiltin, syncBuiltinESMExports } from 'node:module'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { getCallSites } from 'node:util'
import { distFile } from '../../stack/host/package-path.ts'
import { type InputKind, LAB_FOLDER, type RunInput, readInput, WORKING_DIRECTORY } from './input-state.ts'

const { existsSync } = fs
const { O_RDWR, O_WRONLY } = fs.constants

/** Endings that `require` tries. */
const SUFFIXES = ['', '.js', '.json']
const READS =
  /^(?:readFile|open|openAsBlob|createReadStream|exists|access|l?stat|readlink|copyFile)(?:Sync)?$/
const LISTINGS = /^(?:readdir|opendir)(?:Sync)?$/
const WRITES = /^(?:writeFile|appendFile|createWriteStream|mkdir|rm|unlink|truncate|rename)(?:Sync)?$/
const UNTRACKED_READS = /^(?:glob|cp)(?:Sync)?$/
const UNTRACKED_MODULES = /^node:(?:sqlite|ffi|wasi)$|\.node$/
const UNTRACKED_EVENTS = {
  child_process: 'runs a program',
  worker_threads: 'starts a thread',
  'net.client.socket': 'uses the real network',
  'udp.socket': 'uses the real network',
}

type RecordInput = (kind: InputKind, name: string) => void
type AnyFunction = (...args: unknown[]) => unknown

export const isPutnextFile = (location: string): boolean =>
  (location.startsWith('file:') ? fileURLToPath(location) : location).startsWith(distFile(''))

/** Call it directly from a replaced function. Node's and Putnext's calls of it do not count, except for `promisify`. */
function isCalledByUser(): boolean {
  const caller = getCallSites(3)[2]?.scriptName ?? ''
  return caller.startsWith('node:') ? caller === 'node:internal/util' : !isPutnextFile(caller)
}

function beforeUsersCalls(owner: object, name: string, listener: (args: unknown[]) => void): void {
  const apply = (original: AnyFunction, self: unknown, args: unknown[]): unknown => {
    if (isCalledByUser()) listener(args)
    return Reflect.apply(original, self, args)
  }
  Reflect.set(owner, name, new Proxy(Reflect.get(owner, name), { apply }))
}

function* foldersAbove(path: string): Generator<string> {
  for (let at = path; at !== dirname(at); at = dirname(at)) yield dirname(at)
}

/** Notes each place in which Node looks for a file, up to the one that has it. */
function noteSearch(note: RecordInput, from: string, name: string): void {
  for (const folder of foldersAbove(from)) {
    note('path', join(folder, name))
    if (existsSync(join(folder, name))) return
  }
}

function watchModules(note: RecordInput): void {
  Module.registerHooks({
    resolve(specifier, context, next) {
      const parent = context.parentURL?.startsWith('file:') ? fileURLToPath(context.parentURL) : undefined
      const isUsers = parent !== undefined && !isPutnextFile(parent)
      if (isUsers && /^\.{0,2}\//.test(specifier))
        for (const suffix of SUFFIXES) note('path', resolve(dirname(parent), specifier + suffix))
      else if (isUsers && !isBuiltin(specifier) && !/^(?:\w+:|#)/.test(specifier))
        noteSearch(note, parent, `node_modules/${/^(?:@[^/]*\/)?[^/]*/.exec(specifier)![0]}/package.json`)
      const found = next(specifier, context)
      if (isUsers && UNTRACKED_MODULES.test(found.url)) note('unknown', `a module loads ${specifier}`)
      if (found.url.startsWith('file:') && !isPutnextFile(found.url)) {
        note('path', fileURLToPath(found.url))
        noteSearch(note, fileURLToPath(found.url), 'package.json')
      }
      return found
    },
  })
}

function watchFiles(note: RecordInput, read: Set<string>, written: Set<string>): void {
  const use = (given: unknown, kind: InputKind | 'write'): void => {
    if (typeof given !== 'string' && !(given instanceof URL) && !Buffer.isBuffer(given)) return
    const name = given instanceof URL ? fileURLToPath(given) : String(given)
    const path = resolve(name)
    if (isPutnextFile(path)) return
    ;(kind === 'write' ? written : read).add(path)
    if (read.has(path) && written.has(path)) return note('unknown', `a module both reads and writes ${path}`)
    if (kind === 'write') return
    if (/^\/(?:dev(?!\/shm)|proc|sys)\//.test(path)) return note('unknown', `a module reads ${path}`)
    note('place', isAbsolute(name) ? LAB_FOLDER : WORKING_DIRECTORY)
    note(kind, path)
  }
  const open = ([path, flags = 'r']: unknown[]): void => {
    const mode = typeof flags === 'number' ? (flags & O_RDWR ? '+' : flags & O_WRONLY ? 'w' : 'r') : flags
    if (typeof mode === 'string' && /[wa+]/.test(mode)) use(path, 'write')
    if (typeof mode !== 'string' || /[r+]/.test(mode)) use(path, 'path')
  }
  const listenerFor = (name: string): ((args: unknown[]) => void) | undefined => {
    if (/^open(?:Sync)?$/.test(name)) return open
    if (READS.test(name)) return ([path]) => use(path, 'path')
    if (WRITES.test(name)) return ([path]) => use(path, 'write')
    if (LISTINGS.test(name))
      return ([path, options]) => use(path, Object(options).recursive ? 'tree' : 'list')
    return UNTRACKED_READS.test(name) ? () => note('unknown', `a module calls ${name}`) : undefined
  }
  for (const owner of [fs, fs.promises])
    for (const name of Object.keys(owner)) {
      const listener = listenerFor(name)
      if (listener) beforeUsersCalls(owner, name, listener)
    }
}

function watchProcess(note: RecordInput): void {
  process.env = new Proxy(process.env, {
    get(env, name) {
      if (typeof name === 'string' && isCalledByUser()) note('variable', name)
      return Reflect.get(env, name)
    },
    has(env, name) {
      if (typeof name === 'string' && isCalledByUser()) note('variable', name)
      return name in env
    },
    set: (env, name, value) => Reflect.set(env, name, value),
  })
  for (const [channel, description] of Object.entries(UNTRACKED_EVENTS))
    subscribe(channel, () => note('unknown', `a module ${description}`))
  for (const name of ['spawnSync', 'execSync', 'execFileSync'])
    beforeUsersCalls(childProcess, name, () => note('unknown', 'a module runs a program'))
}

/**
 * @param report - called once for each input of a run, before the code reads it
 * @returns a function to call between two runs
 */
export function watchInputs(directory: string, report: (input: RunInput) => void): () => void {
  const [seen, read, written] = [new Set<string>(), new Set<string>(), new Set<string>()]
  let isNoting = false
  const note: RecordInput = (kind, name) => {
    // Reading a state calls the replaced functions too.
    if (isNoting || seen.has(`${kind} ${name}`)) return
    seen.add(`${kind} ${name}`)
    isNoting = true
    try {
      report(readInput(kind, name, directory))
    } finally {
      isNoting = false
    }
  }
  watchModules(note)
  watchFiles(note, read, written)
  watchProcess(note)
  syncBuiltinESMExports()
  return () => {
    for (const names of [seen, read, written]) names.clear()
  }
}

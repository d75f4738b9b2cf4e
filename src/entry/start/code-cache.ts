/**
 * Keeps the files of dist/ as scripts, with the bytecode of all their functions. An entry has a checksum of the rest, a
 * line of JSON, the script and the bytecode. V8 does not check the bytecode itself, and may crash on a damaged byte.
 */
import { type AsScript, asScript, type ScriptCode } from './as-script.ts'

const {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} = process.getBuiltinModule('node:fs')
const { cachedDataVersionTag, setFlagsFromString } = process.getBuiltinModule('node:v8')
const { Script } = process.getBuiltinModule('node:vm')
const { crc32 } = process.getBuiltinModule('node:zlib')

export interface CompiledFile {
  readonly imports: readonly string[]
  readonly code: ScriptCode
}

interface EntryHeader {
  /** Names all that the entry was made from. */
  readonly key: string
  readonly imports: readonly string[]
  readonly scriptBytes: number
}

const FORMAT_VERSION = 1
const CHECKSUM_BYTES = 4
/** V8 copies bytecode that does not start at a multiple of this. */
const ALIGNMENT_BYTES = 8
/** Enough for nearly every entry. */
const REUSED_BYTES_MIN = 2 ** 20
/** A process that adds entries first removes the oldest ones beyond this size. */
const CACHE_BYTES_MAX = 100_000_000

/** Null until this process has missed an entry. */
let canWrite: boolean | null = null

/** Holds one entry after another, since each page of fresh memory costs a fault. */
let reused: WeakRef<Buffer> | undefined

/**
 * Given a path, Node calls `fs.openSync`, which `trackReads` may have wrapped to find the files of a user's code.
 * @returns bytes that are valid until the next call
 */
function readUnnoticed(path: string): Buffer {
  const descriptor = openSync(path, 'r')
  try {
    const { size } = fstatSync(descriptor)
    let buffer = reused?.deref()
    if (buffer === undefined || buffer.length < size) {
      buffer = Buffer.allocUnsafeSlow(Math.max(size, REUSED_BYTES_MIN))
      reused = new WeakRef(buffer)
    }
    return buffer.subarray(0, readSync(descriptor, buffer, 0, size, 0))
  } finally {
    closeSync(descriptor)
  }
}

/** @returns null if the entry is missing, damaged or stale */
function readEntry(entry: string, key: string): (AsScript & { readonly bytecode: Buffer }) | null {
  try {
    const whole = readUnnoticed(entry)
    const bytes = whole.subarray(CHECKSUM_BYTES)
    if (whole.readUInt32LE() !== crc32(bytes)) return null
    const start = bytes.indexOf('\n') + 1
    const header = JSON.parse(bytes.toString('utf8', 0, start)) as EntryHeader
    if (header.key !== key) return null
    const end = start + header.scriptBytes
    return {
      imports: header.imports,
      script: bytes.toString('utf8', start, end),
      bytecode: bytes.subarray(end),
    }
  } catch {
    return null
  }
}

function readCompiled(entry: string, key: string, url: string): CompiledFile | null {
  const found = readEntry(entry, key)
  if (found === null) return null
  const compiled = new Script(found.script, { filename: url, cachedData: found.bytecode })
  return compiled.cachedDataRejected ? null : { imports: found.imports, code: compiled.runInThisContext() }
}

/** No reader sees half of an entry. A failure only costs the next start some time. */
function writeEntry(entry: string, key: string, { imports, script }: AsScript, bytecode: Buffer): void {
  const header: EntryHeader = { key, imports, scriptBytes: Buffer.byteLength(script) }
  const line = JSON.stringify(header)
  const excess = (CHECKSUM_BYTES + Buffer.byteLength(`${line}\n`) + header.scriptBytes) % ALIGNMENT_BYTES
  const text = Buffer.from(`${line}${' '.repeat(ALIGNMENT_BYTES - excess)}\n${script}`)
  const whole = Buffer.concat([Buffer.alloc(CHECKSUM_BYTES), text, bytecode])
  whole.writeUInt32LE(crc32(whole.subarray(CHECKSUM_BYTES)))
  const draft = `${entry}.${process.pid}`
  try {
    try {
      writeFileSync(draft, whole, { mode: 0o600 })
      renameSync(draft, entry)
    } finally {
      rmSync(draft, { force: true })
    }
  } catch {
    canWrite = false
  }
}

function removeOldest(folder: string): void {
  const files = readdirSync(folder).flatMap(name => {
    const stats = lstatSync(`${folder}/${name}`, { throwIfNoEntry: false })
    return stats?.isFile() ? [{ name, size: stats.size, time: stats.mtimeMs }] : []
  })
  let bytes = 0
  for (const { name, size } of files.sort((a, b) => b.time - a.time)) {
    bytes += size
    if (bytes > CACHE_BYTES_MAX) rmSync(`${folder}/${name}`, { force: true })
  }
}

function prepareToWrite(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK)
    removeOldest(folder)
    return true
  } catch {
    return false
  }
}

/** V8 usually compiles a function at its first call, and saves only what it has compiled. */
function compileWhole(script: string, url: string): InstanceType<typeof Script> {
  setFlagsFromString('--no-lazy')
  try {
    return new Script(script, { filename: url })
  } finally {
    setFlagsFromString('--lazy')
  }
}

/**
 * Compiles a file of dist/, or takes it from the cache.
 * @returns null if the file has to be imported: see {@link asScript}
 */
export function compileFile(
  folder: string,
  path: string,
  url: string,
  isProgram: boolean,
): CompiledFile | null {
  // The tag changes with V8's flags, which a node sets once it runs. Bytecode holds only under the same flags.
  const place = [
    FORMAT_VERSION,
    process.execPath,
    process.version,
    process.arch,
    cachedDataVersionTag(),
    path,
  ].join()
  const entry = `${folder}${path.slice(path.lastIndexOf('/'), -'.js'.length)}.${crc32(place).toString(16)}`
  const { size, mtimeMs, ctimeMs } = statSync(path)
  const key = [place, size, mtimeMs, ctimeMs].join()
  const cached = readCompiled(entry, key, url)
  if (cached !== null) return cached
  const source = asScript(readFileSync(path, 'utf8'), isProgram)
  if (source === null) return null
  canWrite ??= prepareToWrite(folder)
  const compiled = canWrite ? compileWhole(source.script, url) : new Script(source.script, { filename: url })
  if (canWrite) writeEntry(entry, key, source, compiled.createCachedData())
  return { imports: source.imports, code: compiled.runInThisContext() }
}

/**
 * Keeps a user's file of TypeScript without its types, in an entry without bytecode. The key holds the whole text, so no
 * edit goes unnoticed.
 */
export function strippedFile(
  folder: string,
  url: string,
  text: string,
  strip: () => string | null,
): string | null {
  const place = [FORMAT_VERSION, process.execPath, process.version, url].join()
  const entry = `${folder}/stripped.${crc32(place).toString(16)}`
  const key = `${place},${text}`
  const cached = readEntry(entry, key)
  if (cached !== null) return cached.script
  const script = strip()
  canWrite ??= prepareToWrite(folder)
  if (script !== null && canWrite) writeEntry(entry, key, { imports: [], script }, Buffer.alloc(0))
  return script
}

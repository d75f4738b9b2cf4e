/** Reads a file with initial data for PostgreSQL: its format, its encoding, and the files that it depends on. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { decodeText, detectEncoding } from '../../../stack/base/text/decode.ts'
import { refuse } from '../options.ts'
import { hashOf } from './workspace.ts'

/** A script must fit into a string. */
const BYTES_MAX = 500e6

/** The commands of psql that can name a file to read, with their arguments. */
const READING_COMMAND =
  /(?<!\\)\\(ir?|include(?:_relative)?|copy|set|lo_import|cd|!)[ \t]((?:(?![ \t]\\[a-z])[^\n])*)/g
const WORD = /'([^']+)'|"([^"]+)"|[^\s'"`;()<|]+/g

export interface SqlSource {
  /** An archive is for pg_restore, and a script for psql. */
  readonly kind: 'archive' | 'script'
  /** The script, if psql cannot read it from its file. */
  readonly input?: Buffer
  /** The SQL for searches, one character for each byte. */
  readonly text: string
  /** Hash of the contents, with those of the included files. Undefined if these cannot be found out. */
  readonly version: string | undefined
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile()
const isGzip = (bytes: Buffer): boolean => bytes[0] === 0x1f && bytes[1] === 0x8b
const isArchive = (bytes: Buffer): boolean =>
  bytes.toString('latin1', 0, 5) === 'PGDMP' || bytes.toString('latin1', 257, 263) === 'ustar\0'

function read(path: string): Buffer {
  if (statSync(path).size > BYTES_MAX)
    refuse(`postgres: ${path} has more than 500 MB, and each seed copies the data: use a part of it`)
  return readFileSync(path)
}

function unpacked(path: string, bytes: Buffer): Buffer {
  try {
    return isGzip(bytes) ? gunzipSync(bytes, { maxOutputLength: BYTES_MAX }) : bytes
  } catch (error) {
    return refuse(`postgres: ${path} is damaged, or holds more than 500 MB (${(error as Error).message})`)
  }
}

/** Converts UTF-16 to UTF-8. The server decodes all else, since a dump may name its own encoding. */
function toUtf8(path: string, bytes: Buffer): Buffer {
  if (detectEncoding(bytes) === 'UTF-8') return bytes
  const text = decodeText(bytes, `postgres: ${path}`)
  const declared = /^SET client_encoding = '(?!UTF-?8)(\w+)'/im.exec(text)?.[1]
  if (declared)
    refuse(`postgres: ${path} is in UTF-16, but sets client_encoding to ${declared}: remove that line`)
  return Buffer.from(text)
}

/** psql skips the rest of a line after a zero byte, without a message. */
function checkPlain(path: string, bytes: Buffer): void {
  if (bytes.includes(0))
    refuse(
      `postgres: ${path} is not plain SQL. Unpack it, or save it as UTF-8. Only the option "files" also accepts gzip, UTF-16 with a byte order mark, and the archives of pg_dump`,
    )
}

/**
 * Follows the commands of a script that read files. Each of their words counts as a possible path, which covers
 * `\copy … from program 'zcat rows.gz'` and backticks too.
 * @param folder - base of the paths of `\ir`
 */
export function readScript(script: Buffer, folder: string, directory: string): SqlSource {
  const hashes = new Map([['', hashOf(script)]])
  const texts = new Map<string, string>()
  let isKnown = true
  const follow = (path: string, bytes: Buffer, base: string): void => {
    texts.set(path, bytes.toString('latin1'))
    for (const [, command, latin1] of texts.get(path)!.matchAll(READING_COMMAND)) {
      const line = Buffer.from(latin1!, 'latin1').toString()
      const isInclude = command!.startsWith('i')
      if (command === 'cd' || (isInclude && /[:`]/.test(line))) isKnown = false
      if (command === 'copy' && /\bto\s+'/i.test(line)) continue
      const words = [...line.matchAll(WORD)].flatMap(([all, one, two]) => one ?? two ?? all)
      for (const word of isInclude ? words.slice(0, 1) : words.flatMap(each => [each, ...each.split(' ')])) {
        const found = resolve(/^ir|relative/.test(command!) ? base : directory, word)
        if ((isInclude ? texts : hashes).has(found) || !isFile(found)) continue
        const content = read(found)
        hashes.set(found, hashOf(content))
        if (!isInclude) continue
        checkPlain(found, content)
        follow(found, content, dirname(found))
      }
    }
  }
  follow('', script, folder)
  const version = isKnown ? [...hashes.values()].join() : undefined
  return { kind: 'script', text: [...texts.values()].join('\n'), version }
}

export function readSqlFile(file: string, directory: string): SqlSource {
  const path = resolve(directory, file)
  if (!existsSync(path))
    refuse(`postgres: there is no file ${path}. Paths in "files" are relative to the option "directory"`)
  if (statSync(path).isDirectory()) {
    // The table of contents has the time of the dump.
    const contents = join(path, 'toc.dat')
    if (!isFile(contents)) refuse(`postgres: ${path} is a folder, but not one of pg_dump: list its files`)
    return { kind: 'archive', text: '', version: hashOf(read(contents)) }
  }
  const stored = read(path)
  const bytes = unpacked(path, stored)
  if (isArchive(bytes))
    return { kind: 'archive', text: '', version: hashOf(stored), ...(bytes !== stored && { input: bytes }) }
  const script = toUtf8(path, bytes)
  checkPlain(path, script)
  const source = readScript(script, dirname(path), directory)
  if (script === stored) return source
  if (dirname(path) !== directory && /^\s*\\(ir|include_relative)\s/m.test(source.text))
    refuse(`postgres: psql cannot follow \\ir in ${path}: unpack it, or save it as UTF-8`)
  return { ...source, input: script }
}

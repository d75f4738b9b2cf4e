/**
 * Warns about native add-ons that can open sockets. They call the kernel directly, so their sockets bypass the node.
 */
import { closeSync, openSync, readFileSync, readSync } from 'node:fs'
import { basename } from 'node:path'
import { warn } from './log.ts'

const SOCKET_CALLS: ReadonlySet<string> = new Set([
  ...['socket', 'uv_tcp_init', 'uv_tcp_init_ex', 'uv_udp_init', 'uv_udp_init_ex'],
])
const OWN_SHIM = /^putnext.*\.node$/

/** First bytes of a 64-bit little-endian ELF file; see elf(5). */
const ELF_START = '\x7fELF\x02\x01'
const HEADER = { bytes: 64, sectionsAt: 40, sectionCount: 60 }
const SECTION = { bytes: 64, type: 4, at: 24, size: 32, link: 40 }
const SYMBOL = { bytes: 24, section: 6 }
const SHT_DYNSYM = 11
/** Largest table that is read, in bytes. */
const TABLE_BYTES_MAX = 64 * 1024 * 1024

export function warnOfAddOns(): void {
  const { dlopen } = process
  process.dlopen = (...args) => {
    const [, file] = args
    const before = loadedLibraries()
    dlopen.apply(process, args)
    if (OWN_SHIM.test(basename(file))) return
    // An add-on may leave its sockets to a library that it loads.
    const added = [...loadedLibraries()].filter(each => !before.has(each))
    if (added.some(each => importedSymbols(each).some(name => SOCKET_CALLS.has(name))))
      warn(`the native add-on ${file} can open sockets by itself. These are the kernel's, not the node's`)
  }
}

function loadedLibraries(): ReadonlySet<string> {
  try {
    return new Set(readFileSync('/proc/self/maps', 'utf8').match(/(?<= r-xp [^/\n]*)\/.*/g))
  } catch {
    return new Set()
  }
}

/** @returns the symbols that a library imports; empty if it cannot be read */
function importedSymbols(path: string): readonly string[] {
  let file: number | null = null
  try {
    file = openSync(path, 'r')
    return readImports(file)
  } catch {
    return []
  } finally {
    if (file !== null) closeSync(file)
  }
}

function readImports(file: number): readonly string[] {
  const read = (at: bigint, size: number): Buffer => {
    const bytes = Buffer.alloc(Math.min(size, TABLE_BYTES_MAX))
    return bytes.subarray(0, readSync(file, bytes, 0, bytes.length, at))
  }
  const split = (table: Buffer, size: number): Buffer[] =>
    Array.from({ length: Math.floor(table.length / size) }, (_, i) => table.subarray(i * size))
  const readSection = (section: Buffer): Buffer =>
    read(section.readBigUInt64LE(SECTION.at), Number(section.readBigUInt64LE(SECTION.size)))

  const header = read(0n, HEADER.bytes)
  if (!header.toString('latin1').startsWith(ELF_START)) return []
  const size = header.readUInt16LE(HEADER.sectionCount) * SECTION.bytes
  const sections = split(read(header.readBigUInt64LE(HEADER.sectionsAt), size), SECTION.bytes)
  const symbols = sections.find(section => section.readUInt32LE(SECTION.type) === SHT_DYNSYM)
  if (symbols === undefined) return []
  const names = readSection(sections[symbols.readUInt32LE(SECTION.link)]!)
  return split(readSection(symbols), SYMBOL.bytes)
    .filter(symbol => symbol.readUInt16LE(SYMBOL.section) === 0)
    .map(symbol => names.toString('latin1', symbol.readUInt32LE(0), names.indexOf(0, symbol.readUInt32LE(0))))
}

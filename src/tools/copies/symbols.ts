/** Finds the function at an address of a 64-bit ELF file: elf(5). Unlike dladdr(3), it knows static functions too. */
import { closeSync, openSync } from 'node:fs'
import { readAt } from './read-at.ts'

const HEADER = { sections: 40, sectionCount: 60, size: 64 }
const SECTION = { type: 4, offset: 24, bytes: 32, link: 40, size: 64 }
const SYMBOL = { name: 0, info: 4, address: 8, bytes: 16, size: 24 }
const SHT_SYMTAB = 2
const SHT_DYNSYM = 11
const STT_FUNC = 2
const PAGE_BITS = 16

function readSymbolTable(fd: number): { symbols: Buffer; names: Buffer } {
  const header = readAt(fd, 0n, HEADER.size)
  const sections = Array.from({ length: header.readUInt16LE(HEADER.sectionCount) }, (_, index) =>
    readAt(fd, header.readBigUInt64LE(HEADER.sections) + BigInt(index * SECTION.size), SECTION.size),
  )
  const ofType = (type: number): Buffer | undefined =>
    sections.find(one => one.readUInt32LE(SECTION.type) === type)
  const contents = (section: Buffer): Buffer =>
    readAt(fd, section.readBigUInt64LE(SECTION.offset), section.readBigUInt64LE(SECTION.bytes))
  const table = ofType(SHT_SYMTAB) ?? ofType(SHT_DYNSYM)!
  return { symbols: contents(table), names: contents(sections[table.readUInt32LE(SECTION.link)]!) }
}

/** @returns a function that gives the symbol for an address, or null if the file has none there or is unreadable */
export function symbolFinder(path: string): (address: number) => string | null {
  let fd: number | undefined
  try {
    fd = openSync(path, 'r')
    const { symbols, names } = readSymbolTable(fd)
    const view = new DataView(symbols.buffer, symbols.byteOffset, symbols.length)
    // Thousands of addresses are looked up, so each function is listed under the pages that it touches.
    const pages = new Map<number, number[]>()
    const startOf = (at: number): number => view.getUint32(at + SYMBOL.address, true)
    const endOf = (at: number): number => startOf(at) + view.getUint32(at + SYMBOL.bytes, true)
    for (let at = 0; at + SYMBOL.size <= symbols.length; at += SYMBOL.size) {
      if ((view.getUint8(at + SYMBOL.info) & 0xf) !== STT_FUNC) continue
      for (let page = startOf(at) >>> PAGE_BITS; page <= endOf(at) >>> PAGE_BITS; page++)
        pages.getOrInsertComputed(page, () => []).push(at)
    }
    return address => {
      const found = pages
        .get(address >>> PAGE_BITS)
        ?.find(at => startOf(at) <= address && address < endOf(at))
      if (found === undefined) return null
      const start = view.getUint32(found + SYMBOL.name, true)
      return names.toString('latin1', start, names.indexOf(0, start))
    }
  } catch {
    return () => null
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
}

/** Reduces a demangled name to its scopes: no result type, parameters, template arguments or suffix of a clone. */
export function shortFunctionName(demangled: string): string {
  let name = demangled.replaceAll('(anonymous namespace)::', '')
  while (/<[^<>]*>/.test(name)) name = name.replace(/<[^<>]*>/g, '')
  return name
    .replace(/[(.[].*/, '')
    .trim()
    .replace(/.* /, '')
}

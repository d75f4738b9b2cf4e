/** The file in which a program's processes count their copies. native-shims/copy-count.h has the same layout. */
import { closeSync, openSync } from 'node:fs'
import { readAt } from './read-at.ts'

const ROW_COUNT = 16_384
const ROW = { bytes: 8, calls: 16, keyOffset: 24, keyBytes: 28, size: 32 }
const TABLE = {
  shortestBytes: 0,
  tracedBytes: 4,
  usedKeyBytes: 8,
  option: 12,
  rows: 4_096,
  keys: 4_096 + ROW_COUNT * ROW.size,
}
const KEYS_BYTES = 16 << 20

/** The lines of a row's key. */
export type RowKey =
  /** A call of JavaScript that copies, with its stack trace. */
  | readonly ['script', call: string, ...frames: string[]]
  /** Copies that such a call makes in addition to the one that it was asked for. */
  | readonly ['within', call: string, ...frames: string[]]
  /** A call of memcpy, by its return address in an ELF file. A `short` one has less than 256 bytes. */
  | readonly ['native' | 'short', address: string, path: string]
  | readonly ['unattributed']
  | readonly ['traffic', channel: TrafficChannel | SocketGroup, direction: 'received' | 'sent']
  /** A socket of the kernel that a stack, a driver or a module uses for itself, and the traffic of all such sockets. */
  | readonly ['carrier', inode: string]
  | readonly ['carried', channel: TrafficChannel, direction: 'received' | 'sent']
  /** A server in the counted processes, and the traffic of their clients with a server, in both directions. */
  | readonly ['serves' | 'calls', group: SocketGroup, server: string]
  | readonly ['process']
  | readonly ['uncounted', program: string]
  /** A use of something whose copies cannot be seen, with its stack trace or its name. */
  | readonly ['unseen', kind: UnseenKind, ...details: string[]]
  /** The table had no room for the key. */
  | readonly ['']

/** The kernel's IP sockets, its Unix sockets, TUN devices and packet sockets, the relay of `putnext run`, and Putnext's own sockets. */
export type TrafficChannel = 'network' | 'unix' | 'device' | 'relay' | 'putnext'

export type UnseenKind =
  'files' | 'file-text' | 'webassembly' | 'shared-memory' | 'addons' | 'http2' | 'programs'

/** The kinds of programs' sockets. `hosted` are Putnext's in an attached process, or on a host without a stack. */
export type SocketGroup = Exclude<TrafficChannel, 'device' | 'relay'> | 'hosted'

export interface CountedRow {
  readonly key: RowKey
  readonly bytes: number
  readonly calls: number
}

/** @param option - the words in NODE_OPTIONS that start the counting */
export function emptyTable(shortestBytes: number, tracedBytes: number, option: string): Buffer {
  const table = Buffer.alloc(TABLE.keys + KEYS_BYTES)
  table.writeUInt32LE(shortestBytes, TABLE.shortestBytes)
  table.writeUInt32LE(tracedBytes, TABLE.tracedBytes)
  table.write(option, TABLE.option, TABLE.rows - TABLE.option - 1)
  return table
}

/** Reads the rows before the length of the keys, so that a running program adds no row whose key is missed. */
function readUsedPart(path: string): [table: Buffer, keys: Buffer] {
  const fd = openSync(path, 'r')
  try {
    const table = readAt(fd, 0, TABLE.keys)
    return [
      table,
      readAt(fd, TABLE.keys, Math.min(KEYS_BYTES, readAt(fd, TABLE.usedKeyBytes, 4).readUInt32LE())),
    ]
  } finally {
    closeSync(fd)
  }
}

export function readRows(path: string): CountedRow[] {
  const [table, keys] = readUsedPart(path)
  const rows: CountedRow[] = []
  for (let at = TABLE.rows; at < TABLE.keys; at += ROW.size) {
    const calls = Number(table.readBigInt64LE(at + ROW.calls))
    if (calls === 0) continue
    const start = table.readUInt32LE(at + ROW.keyOffset)
    const key: readonly string[] = keys
      .toString('utf8', start, start + table.readUInt32LE(at + ROW.keyBytes))
      .split('\n')
    rows.push({ key: key as RowKey, bytes: Number(table.readBigInt64LE(at + ROW.bytes)), calls })
  }
  return rows
}

/** The calls of the preloaded library. native-shims/copy-count.h describes it. */

export const LIBRARY = 'copy-count.so'
/** The environment variable with the path of the table. */
export const TABLE_VARIABLE = 'PUTNEXT_COPIES'

/** The file in which a process that cannot be counted gives the reason. */
export const refusalFile = (table: string): string => `${table}.refused`

/** The path of the built preload.ts in dist/. */
export const PRELOAD = 'copies/preload.cjs'

/** The name of the copy that decodes a message from another thread. */
export const RECEIVED_MESSAGE = 'received message'

/** The shortest copy that `takeBack` can find. native-shims/copy-count.h has the same value. */
export const SHORT_BYTES = 256

/** The words in NODE_OPTIONS that load a script. */
export const requireOption = (path: string): string => `--require "${path.replace(/["\\]/g, '\\$&')}"`

export interface CountingLibrary {
  /** Starts to count in this process. @returns the length of the shortest counted copy, or 0 without a table */
  start(): number
  /** The length of the shortest copy that always gets its line. */
  tracedBytes(): number
  /** Marks one end of a socket pair as the relay's of `putnext run`. */
  markRelay(fd: number): void
  /** Keeps this thread's copies out of the table, until {@link resume}. */
  divert(): void
  /** @returns the bytes that this thread has copied since {@link divert} */
  resume(): number
  /** Finds or adds the row of a key. table.ts lists the keys. */
  rowOf(key: string): number
  /** Counts one call. */
  add(row: number, bytes: number): void
  /** Removes a copy of this length, among this thread's latest, from its row. @returns 0 if there is none */
  takeBack(bytes: number): number
  /** Puts the copies so far out of reach of {@link takeBack}. Each read from the kernel does that too. */
  forget(): void
  demangle(symbol: string): string
}

export function openLibrary(path: string): CountingLibrary {
  const addon = { exports: {} }
  process.dlopen(addon, path)
  return addon.exports as CountingLibrary
}

/** The calls of the preloaded library. native-shims/copy-count.h describes it. */

export const LIBRARY = 'copy-count.so'
/** The environment variable with the path of the table. */
export const TABLE_VARIABLE = 'PUTNEXT_COPIES'

/** The file in which a process that cannot be counted gives the reason. */
export const refusalFile = (table: string): string => `${table}.refused`

export interface CountingLibrary {
  /** Starts to count in this process. @returns the length of the shortest counted copy, or 0 without a table */
  start(): number
  /** Keeps this thread's copies out of the table, until {@link resume}. */
  divert(): void
  /** @returns the bytes that this thread has copied since {@link divert} */
  resume(): number
  /** Finds or adds the row of a key. table.ts lists the keys. */
  rowOf(key: string): number
  /** Counts one call. */
  add(row: number, bytes: number): void
  demangle(symbol: string): string
}

export function openLibrary(path: string): CountingLibrary {
  const addon = { exports: {} }
  process.dlopen(addon, path)
  return addon.exports as CountingLibrary
}

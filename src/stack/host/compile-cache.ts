/** The services of the compile cache. src/entry/start imports no code, so it offers them as a global. */

export interface CompileCache {
  /** Makes a file's imports of Putnext cheap. @param code - the text of the file */
  preloadEntries(code: string): Promise<void>
  /** Calls `strip`, unless the cache has its result for this very text. A result of null is not kept. */
  stripped(url: string, text: string, strip: () => string | null): string | null
  /** @returns the variables with which programs in a lab's user namespace use this cache too */
  passOn(): Record<string, string>
}

/** @returns undefined unless this thread runs from the compile cache */
export const compileCache = (): CompileCache | undefined =>
  Reflect.get(globalThis, Symbol.for('putnext.compileCache'))

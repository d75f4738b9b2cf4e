/** What a module that converts a connection's data declares to sockets and to the checks. */
import type { AnyQueue } from '../streams/module.ts'

/** @internal */
export interface Converter {
  /** After a pop or a reload: the bytes that may have gone with its state. */
  readonly missingBytes: number
  /** The next write is the last. */
  expectEnd(): void
  /** Whether a handshake holds back written data. If so, `released` is called when it no longer does. */
  holdsData(released: () => void): boolean
}

declare module '../streams/module.ts' {
  interface ModuleInfo<S> {
    /** Present in a connection module. @internal */
    converter?(state: S): Converter
  }
}

/** @returns undefined for any other kind of module */
export const converterOf = ({ info, state }: AnyQueue): Converter | undefined => info.converter?.(state)

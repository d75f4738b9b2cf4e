import type { BigIntStats } from 'node:fs'
import type { KernelHandle } from '../../../../stack/host/file/calls.ts'
import type { Mount } from './key.ts'

/** A file of an export, open for one call. */
export interface OpenFile {
  /** Descriptor, usually opened with `O_PATH`. The receiver of the file closes it. */
  readonly fd: number
  /** Attributes at the time of opening. */
  readonly stats: BigIntStats
  readonly key: string
  readonly kernel: KernelHandle | null
  readonly mount: Mount
  /** Path segments from the export's root, with one character per byte; null if unknown. */
  readonly path: readonly string[] | null
}

import type { BigIntStats } from 'node:fs'
import type { KernelHandle } from '../../host/file-calls.ts'
import type { Mount } from './file-key.ts'

/** A file of an export, open for one call. */
export interface OpenFile {
  /** Usually of `O_PATH`. The receiver of the file closes it. */
  readonly fd: number
  /** Attributes at the time of opening. */
  readonly stats: BigIntStats
  readonly key: string
  readonly kernel: KernelHandle | null
  readonly mount: Mount
  /** Names from the root of the export on, one character for each byte; null if they are not known. */
  readonly path: readonly string[] | null
}

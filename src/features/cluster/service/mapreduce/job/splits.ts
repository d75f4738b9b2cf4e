/** Cuts inputs into the splits that map tasks get, by Hadoop's rule. */
import { StackError } from '../../../../../stack/base/errors.ts'
import { MAPS_MAX } from '../limits.ts'

export interface InputFile {
  readonly path: string
  readonly size: number
}

export interface Split {
  /** Index of the file. */
  readonly file: number
  readonly start: number
  readonly end: number
}

/** Whether a file is gzip-compressed, and so can only be read from the start. */
export const isCompressed = ({ path }: Pick<InputFile, 'path'>): boolean => path.endsWith('.gz')

/** A file's last split may be larger than the others by this factor. */
const SLOP = 1.1

/** @param maps - requested number of splits; each file gets at least one @throws StackError `ERR_BUSY` */
export function computeSplits(files: readonly InputFile[], maps: number): Split[] {
  const total = files.reduce((sum, { size }) => sum + size, 0)
  const share = Math.max(1, Math.ceil(total / Math.max(1, maps)))
  const splits: Split[] = []
  for (const [file, { path, size }] of files.entries()) {
    const max = isCompressed({ path }) ? size : share
    let start = 0
    for (; (size - start) / max > SLOP; start += max) splits.push({ file, start, end: start + max })
    if (start < size || size === 0) splits.push({ file, start, end: size })
  }
  if (splits.length > MAPS_MAX)
    throw new StackError(
      'ERR_BUSY',
      `the job would have ${splits.length} map tasks; ${MAPS_MAX} is the limit`,
      {
        hint: 'give fewer files at a time, or join small ones with "cat"',
      },
    )
  return splits
}

/** Captures that go to files. */

import { closeSync, openSync, writeFileSync } from 'node:fs'
import { StackError } from '../../base/errors.ts'
import { makeCaptureModule } from './capture.ts'
import type { CaptureSink } from './capture-options.ts'

/**
 * Opens a file for a capture, truncating it.
 * @throws StackError `ERR_PERMISSION`, `ERR_NOT_FOUND` or `ERR_HOST`, naming the file
 */
export function openCaptureFile(path: string): CaptureSink {
  let fd = open(path)
  return {
    startedAtUs: Date.now() * 1_000,
    wallClockUs: () => Date.now() * 1_000,
    write(bytes) {
      if (fd >= 0) writeFileSync(fd, bytes)
    },
    close() {
      if (fd >= 0) closeSync(fd)
      fd = -1
    },
  }
}

function open(path: string): number {
  try {
    return openSync(path, 'w', 0o644)
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    const ours =
      code === 'EACCES' || code === 'EPERM'
        ? 'ERR_PERMISSION'
        : code === 'ENOENT'
          ? 'ERR_NOT_FOUND'
          : 'ERR_HOST'
    throw new StackError(ours, `cannot write the capture file ${path}: ${(cause as Error).message}`, {
      cause,
    })
  }
}

/** The "capture" module, with support for writing files. */
export const captureModule = makeCaptureModule(openCaptureFile)

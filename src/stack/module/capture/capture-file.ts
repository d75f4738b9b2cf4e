/** Captures that go to files. */

import { closeSync, statSync, writeFileSync } from 'node:fs'
import { StackError } from '../../base/errors.ts'
import { openPrivateFile } from '../../host/file/write-file.ts'
import { makeCaptureModule } from './capture.ts'
import type { CaptureSink } from './capture-options.ts'

let allowsPipes = true

/** For a process of many nodes: a pipe blocks the thread while its reader is absent or slow. */
export function refuseCapturePipes(): void {
  allowsPipes = false
}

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
    if (!allowsPipes && statSync(path, { throwIfNoEntry: false })?.isFIFO())
      throw new Error('a node that writes to a pipe needs "ownProcess: true"')
    return openPrivateFile(path)
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    const stackCode =
      code === 'EACCES' || code === 'EPERM'
        ? 'ERR_PERMISSION'
        : code === 'ENOENT'
          ? 'ERR_NOT_FOUND'
          : 'ERR_HOST'
    throw new StackError(stackCode, `cannot write the capture file ${path}: ${(cause as Error).message}`, {
      cause,
    })
  }
}

/** The "capture" module, with support for writing files. */
export const captureModule = makeCaptureModule(openCaptureFile)

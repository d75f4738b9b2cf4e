/** Names a full state directory as such. It shows in many ways: a failed write, a process that does not start. */
import { statfsSync } from 'node:fs'
import { dirname } from 'node:path'
import { attempt } from '../../node/base/attempt.ts'
import { StackError } from '../../stack/base/errors.ts'

/** With less room than this, a lab cannot rely on writing its files, in bytes. */
const FREE_BYTES_MIN = 64 * 1_024

const FULL_HINT =
  'free space there, for example with "putnext lab prune" or "putnext lab down", or choose another with PUTNEXT_STATE_DIR'

const fullError = (state: string, cause: unknown): StackError =>
  new StackError('ERR_DISK_FULL', `the state directory ${state} is full`, { cause, hint: FULL_HINT })

function isNoSpace(error: unknown): boolean {
  const { code, cause } = (error ?? {}) as NodeJS.ErrnoException
  return [code, (cause as NodeJS.ErrnoException | undefined)?.code].some(
    one => one === 'ENOSPC' || one === 'EDQUOT',
  )
}

function isFull(state: string): boolean {
  const stats = attempt(() => statfsSync(state))
  if (stats === undefined) return false
  const { blocks, bavail, bfree, bsize, files, ffree } = stats
  const free = process.geteuid?.() === 0 ? bfree : bavail
  return (blocks > 0 && free * bsize < FREE_BYTES_MIN) || (files > 0 && ffree === 0)
}

/** For a lab's status. */
export const stateProblemOf = (state: string): { stateProblem?: string } =>
  isFull(state)
    ? { stateProblem: `the state directory ${state} is full, so logs are lost and faults fail: ${FULL_HINT}` }
    : {}

/** @param path - of a file in a lab's folder @returns the error to throw for a failed write to it */
export const stateWriteError = (path: string, error: unknown): unknown =>
  isNoSpace(error) ? fullError(dirname(dirname(path)), error) : error

/** A user's mistake, or an interruption, keeps its own message. */
const HOST_CODES = ['ERR_HOST', 'ERR_ACCESS', 'ERR_DISK_FULL', 'ERR_TIMED_OUT']

/** @returns the error to throw for a failed step of a lab. Call it before anything is removed */
export function explainIfDiskFull(state: string, error: unknown): unknown {
  const mayBeCause = isNoSpace(error) || (error instanceof StackError && HOST_CODES.includes(error.code))
  return mayBeCause && isFull(state) ? fullError(state, error) : error
}

/** Checks the arguments of a connection module's calls, and the results of its hooks. */

import { StackError } from '../base/errors.ts'
import { isBytes, resultError, shown } from '../base/user-code.ts'
import { type Call, misuse } from '../checks/calls/misuse.ts'
import type { HookRunner } from '../checks/runner.ts'
import { countChunk } from '../memory/chunks.ts'

/** A `StackError` from a module refuses the peer's data. Any other error is a bug. */
export const isRefusal = (error: unknown): error is StackError =>
  error instanceof StackError && error.code !== 'ERR_MODULE_FAULT'

/**
 * Copies the argument of `send` or `reply`. `Buffer.from` alone would turn a DataView, a Uint16Array or a list of
 * buffers into other bytes.
 * @param more - the further arguments, which `parts.forEach(send)` has too
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function copyArgument(call: Call, bytes: unknown, more: readonly unknown[]): Buffer {
  const copy = copyOf(call, bytes, more)
  countChunk(copy.length)
  return copy
}

function copyOf(call: Call, bytes: unknown, more: readonly unknown[]): Buffer {
  if (typeof bytes === 'string' && typeof more[0] === 'string')
    return Buffer.from(bytes, more[0] as BufferEncoding)
  if (more[0] !== undefined && !(typeof more[0] === 'number' && Array.isArray(more[1])))
    throw misuse(call, null, 'it has one argument: call it for each part, and cut parts with subarray')
  if (typeof bytes === 'string') return Buffer.from(bytes)
  if (bytes instanceof ArrayBuffer) return Buffer.from(bytes.slice(0))
  if (isBytes(bytes)) return Buffer.from(bytes)
  throw misuse(call, null, `the data must be a Buffer, a Uint8Array or text, not ${shown(bytes)}`)
}

/** Checks the result of `up` or `down`. @param size - bytes that it was given */
export function checkUsed(runner: HookRunner, hook: string, used: number, size: number): void {
  if (Number.isInteger(used) && used >= 0 && used <= size) return
  runner.check(hook, used)
  const remedy =
    typeof used === 'number'
      ? `it got ${size}; return 0 to wait for more`
      : 'pass the output to send, and return 0 to wait for more'
  throw resultError(
    runner.definition,
    `${hook} must return the number of bytes that it used, not ${shown(used)}: ${remedy}`,
  )
}

/**
 * Reads the result of `isReady`. A mistake must not release data that waits for a key.
 * @param hasWaited - it has returned false before, so it may be a function that returns only false or nothing
 */
export function readReadiness(runner: HookRunner, result: unknown, hasWaited: boolean): boolean {
  runner.check('isReady', result)
  if (result !== undefined && result !== null) return Boolean(result)
  if (hasWaited) return true
  throw resultError(runner.definition, `isReady must return true or false, not ${result}`)
}

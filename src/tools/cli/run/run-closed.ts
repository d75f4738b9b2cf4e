/** Runs the program of `putnext run` in a closed network, so that only the node leads out of it. */

import { StackError } from '../../../stack/base/errors.ts'
import { closedNetworkWords, execErrno, serveDoor } from '../../../stack/host/closed-network.ts'
import { type ChildOptions, cannotRun, runChild } from './child.ts'

/** @returns the program's exit code @throws StackError if the network cannot be made, or the program cannot be run */
export async function runClosed(command: readonly string[], options: ChildOptions): Promise<number> {
  const errno = execErrno(command[0]!, process.env['PATH'])
  if (errno !== null) throw cannotRun(command[0]!, errno)
  const words = wordsOrAdvice()
  const door = await serveDoor()
  const env = { ...options.env, PUTNEXT_HOST_DOOR: door.path }
  return runChild([...words, ...command], { ...options, env }).finally(door.close)
}

function wordsOrAdvice(): string[] {
  try {
    return closedNetworkWords()
  } catch (cause) {
    if (!(cause instanceof StackError)) throw cause
    const flag = "add --host-network, with which programs other than Node.js use this machine's network"
    throw new StackError(cause.code, cause.message, {
      cause,
      hint: cause.hint ? `${flag}; or ${cause.hint}` : flag,
    })
  }
}

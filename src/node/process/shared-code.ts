/** In a shared process, gives a module's errors, exits, stalls and output to its node. */
import { syncBuiltinESMExports } from 'node:module'
import { onStall, reportStalls } from '../../stack/host/process/own-process.ts'
import { type CodeOwner, codeOwners, TOP_LEVEL } from '../modules/code-owner.ts'
import { blameModules, hasLoadedModules } from '../modules/stray-faults.ts'

/** Call it once. @param logToAll - adds a line to the log of every node */
export function trackOwners(logToAll: (line: string) => void): void {
  reportStalls()
  onStall({ runningNode: () => codeOwners.getStore()?.identity?.name, log: logToAll })
  for (const stream of [process.stdout, process.stderr]) printToOwner(stream)
  confineExits()
}

/** Lets an uncaught error fall on the node that caused it. @returns false if it cannot come from a user's code */
export function blameOwner(error: unknown, isRejection: boolean): boolean {
  const owner = codeOwners.getStore()
  if (!owner?.identity) return blameModules(error, isRejection)
  const { runtime } = owner.identity
  // A module's own timers outlive its node.
  if (runtime === null) return true
  if (!hasLoadedModules(runtime)) return false
  if (!blameModules(error, isRejection, runtime)) owner.crash(error)
  return true
}

function runsModules(owner: CodeOwner): boolean {
  if (owner.identity === null) return owner === TOP_LEVEL
  const { runtime } = owner.identity
  return runtime === null || hasLoadedModules(runtime)
}

/** A module's `process.exit` ends only its node. It throws, because its caller must not go on. */
function confineExits(): void {
  const { exit } = process
  process.exit = code => {
    const owner = codeOwners.getStore()
    if (owner === undefined || !runsModules(owner)) return code === undefined ? exit() : exit(code)
    const error = new Error(`a module called process.exit(${code ?? ''}) in a shared process`)
    Error.captureStackTrace(error, process.exit)
    owner.crash(error)
    throw error
  }
  syncBuiltinESMExports()
}

function printToOwner(stream: NodeJS.WriteStream): void {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean
  stream.write = (text: string | Uint8Array, ...rest: unknown[]): boolean => {
    if (!codeOwners.getStore()?.print(text)) return write(text, ...rest)
    const done = rest.at(-1)
    if (typeof done === 'function') process.nextTick(done)
    return true
  }
}

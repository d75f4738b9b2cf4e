/** In a process whose nodes share their modules, gives a module's errors, stalls and output to the node that it ran for. */
import { onStall, reportStalls } from '../../stack/host/process/own-process.ts'
import { codeOwners } from '../modules/code-owner.ts'
import { blameModules, hasLoadedModules } from '../modules/stray-faults.ts'

/** Call it once. @param logToAll - adds a line to the log of every node */
export function followOwners(logToAll: (line: string) => void): void {
  reportStalls()
  onStall({ runningNode: () => codeOwners.getStore()?.identity?.name, log: logToAll })
  for (const stream of [process.stdout, process.stderr]) printToOwner(stream)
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

function printToOwner(stream: NodeJS.WriteStream): void {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean
  stream.write = (text: string | Uint8Array, ...rest: unknown[]): boolean => {
    if (!codeOwners.getStore()?.print(text)) return write(text, ...rest)
    const done = rest.at(-1)
    if (typeof done === 'function') process.nextTick(done)
    return true
  }
}

/** Distinguishes the test's own code from a program's. Both run in the same incarnation, since `run` mixes them. */
import { dirname } from 'node:path'
import type { Untyped } from './patches.ts'
import { scriptsByName } from './program/script.ts'

function callSites(count: number): Untyped[] {
  const { prepareStackTrace, stackTraceLimit } = Error
  const holder: Untyped = {}
  try {
    Object.assign(Error, { prepareStackTrace: (_: Error, sites: unknown) => sites, stackTraceLimit: count })
    Error.captureStackTrace(holder, callSites)
    return holder.stack
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  }
}

/** Returns true if the function that asks was called by code that belongs to no program, nor to Node or Putnext. */
export function isCalledByTest(): boolean {
  const [own, , caller] = callSites(3)
  const name: string | undefined = caller?.getScriptNameOrSourceURL()
  if (!name || name.startsWith('node:') || dirname(name) === dirname(own.getScriptNameOrSourceURL()))
    return false
  return !scriptsByName.get(name)?.some(({ hash }) => hash === caller.getScriptHash())
}

/** Starts the counting. Node loads this file into each process and worker thread of the program, before its own code. */

import { readFileSync, writeFileSync, writeSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { isMainThread } from 'node:worker_threads'
import { sharedHook, sharedValue } from '../../stack/base/shared-table.ts'
import { CallCounter } from './call-counter.ts'
import { traceFetch, traceMessages, traceReadFile } from './callers.ts'
import { copyingCalls } from './copying-calls.ts'
import { countFileText, countInAddon, countInCiphers, countInWorkers, countWrittenText } from './hooks.ts'
import { traceJoinedReads } from './joined-reads.ts'
import {
  type CountingLibrary,
  LIBRARY,
  openLibrary,
  refusalFile,
  requireOption,
  TABLE_VARIABLE,
} from './library.ts'
import { PayloadHooks } from './payload-hooks.ts'
import { noteUnseenUses } from './unseen-uses.ts'

/** A worker may have an environment of its own, so the path comes from the memory map. */
function openPreloaded(): CountingLibrary {
  const line = readFileSync('/proc/self/maps', 'utf8')
    .split('\n')
    .find(one => one.endsWith(`/${LIBRARY}`))
  if (line === undefined)
    throw new Error('it ignores LD_PRELOAD, as a static binary or one with capabilities does')
  return openLibrary(line.slice(line.indexOf('/')))
}

function checkThatCopiesAreSeen(library: CountingLibrary, bytes: number): void {
  const [to, from] = [new Uint8Array(bytes), new Uint8Array(bytes)]
  library.divert()
  to.set(from)
  if (library.resume() < bytes) throw new Error("it does not call the C library's memmove")
}

function installHooks(counter: CallCounter, library: CountingLibrary): void {
  for (const [owner, label, methods] of copyingCalls()) counter.wrap(owner, label, methods)
  countInAddon(counter, library)
  countWrittenText(counter)
  countInCiphers(counter)
  countInWorkers(requireOption(__filename))
  traceFetch(counter)
  traceReadFile(counter)
  traceMessages(counter)
  traceJoinedReads(counter)
  noteUnseenUses(counter)
  countFileText(counter)
  syncBuiltinESMExports()
  sharedValue('payloadWatcher', () => new PayloadHooks(library))
}

function startCounting(): void {
  const library = openPreloaded()
  if (!('markRelay' in library)) throw new Error(`${LIBRARY} is out of date; scripts/build-shim compiles it`)
  const shortestBytes = library.start()
  if (shortestBytes === 0) {
    writeSync(2, `putnext: process ${process.pid} is not counted: it cannot open the table of counts\n`)
    return
  }
  checkThatCopiesAreSeen(library, Math.max(shortestBytes, 4_096))
  library.divert()
  const counter = new CallCounter(library, shortestBytes)
  counter.uncounted(() => installHooks(counter, library))
  if (isMainThread) library.add(library.rowOf('process'), 0)
}

/** Ends the process, so that the user does not wait for a result that would be too low. */
function refuse(table: string, reason: string): never {
  const message = `cannot count the copies of ${process.execPath}: ${reason}`
  try {
    writeFileSync(refusalFile(table), message)
  } catch {
    writeSync(2, `putnext: ${message}\n`)
  }
  process.exit(1)
}

try {
  if (sharedHook('payloadWatcher') === undefined) startCounting()
} catch (error) {
  // Without the variable, the parent process has already listed this one as uncounted.
  const table = process.env[TABLE_VARIABLE]
  if (table !== undefined) refuse(table, (error as Error).message)
}

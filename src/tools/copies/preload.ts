/** Starts the counting. Node loads this file into each process and worker thread of the program, before its own code. */
import { readFileSync, writeFileSync, writeSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import { type Counters, WATCH_PAYLOAD } from '../../stack/base/counters.ts'
import { CallCounter } from './call-counter.ts'
import { ADDON_CALLS, copyingCalls } from './copying-calls.ts'
import { type CountingLibrary, LIBRARY, openLibrary, refusalFile, TABLE_VARIABLE } from './library.ts'

/** The counters of a transport that add up to its payload. */
const PAYLOAD = [
  ['bytes-in', 'received', 1],
  ['bytes-out', 'sent', 1],
  ['retransmitted-bytes', 'sent', -1],
] as const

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

function countInAddon(counter: CallCounter): void {
  const { dlopen } = process
  process.dlopen = (...args) => {
    dlopen(...args)
    if (!args[1].endsWith('/putnext.node')) return
    const addon = args[0] as { exports: object }
    addon.exports = { ...addon.exports }
    counter.wrap(addon.exports, '', ADDON_CALLS)
  }
}

function watchPayload(library: CountingLibrary): (counters: Counters) => void {
  const rows = PAYLOAD.map(([, direction]) => library.rowOf(`traffic\nputnext\n${direction}`))
  return counters => {
    for (const [index, [name, , sign]] of PAYLOAD.entries()) {
      let value = 0
      const set = (next: number): void => {
        library.add(rows[index]!, sign * (next - value))
        value = next
      }
      if (name in counters) Object.defineProperty(counters, name, { get: () => value, set })
    }
  }
}

function startCounting(): void {
  const library = openPreloaded()
  const shortestBytes = library.start()
  if (shortestBytes === 0)
    throw new Error('it cannot open the table of counts, perhaps because it runs as another user')
  checkThatCopiesAreSeen(library, Math.max(shortestBytes, 4_096))
  library.divert()
  const counter = new CallCounter(library, shortestBytes)
  for (const [owner, label, methods] of copyingCalls()) counter.wrap(owner, label, methods)
  countInAddon(counter)
  Object.defineProperty(globalThis, WATCH_PAYLOAD, { value: watchPayload(library), configurable: true })
  if (isMainThread) library.add(library.rowOf('process'), 0)
  library.resume()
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
  if (!(WATCH_PAYLOAD in globalThis)) startCounting()
} catch (error) {
  // Without the variable, the parent process has already listed this one as uncounted.
  const table = process.env[TABLE_VARIABLE]
  if (table !== undefined) refuse(table, (error as Error).message)
}

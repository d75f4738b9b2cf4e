/** Warns of what cannot be simulated, such as a real value that a host reads. The call itself works as in Node. */
import crypto from 'node:crypto'
import fs from 'node:fs'
import { PerformanceObserver } from 'node:perf_hooks'
import v8 from 'node:v8'
import { outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import type { Patches } from '../patches.ts'

/** Subjects of the warnings so far. Each appears once in a process, and not in each seed. */
const warned = new Set<string>()

export const REAL_RANDOM_HINT =
  'It does not follow the seed, so runs differ. Use fixed keys where that matters.'
const REAL_MEASURE_HINT = 'It measures the real machine, so runs differ.'
/** Types of performance entries that Node times with the real clock. */
const REAL_ENTRIES = /^(function|http2?|net|dns)$/

/** Emits a warning in the test's process. A host's log stays as the program wrote it. */
export function warn(incarnation: ProgramIncarnation, subject: string, consequence: string): void {
  if (incarnation.node !== null) warnOnce(subject, `host ${incarnation.name} uses ${subject}. ${consequence}`)
}

export function warnOnce(subject: string, text: string): void {
  if (warned.has(subject)) return
  warned.add(subject)
  outsideIncarnations(() => process.emitWarning(text, { code: 'PUTNEXT_NOT_SIMULATED' }))
}

export function patchWarnings(patches: Patches): void {
  const warnOfCalls = (object: object, names: string[], consequence: string): void => {
    for (const name of names)
      patches.swap(object, name, function (incarnation, args, original) {
        warn(incarnation, `${name}()`, consequence)
        return original.apply(this, args)
      })
  }
  warnOfCalls(
    crypto,
    ['generateKeyPair', 'generateKeyPairSync', 'publicEncrypt', 'encapsulate'],
    REAL_RANDOM_HINT,
  )
  warnOfCalls(crypto, ['generatePrime', 'generatePrimeSync'], REAL_RANDOM_HINT)
  for (const name of ['ECDH', 'DiffieHellman', 'DiffieHellmanGroup'])
    warnOfCalls(Reflect.get(crypto, name).prototype, ['generateKeys'], REAL_RANDOM_HINT)
  for (const target of [fs, fs.promises]) warnOfCalls(target, ['statfs', 'statfsSync'], REAL_MEASURE_HINT)
  warnOfCalls(v8, ['getHeapCodeStatistics', 'getCppHeapStatistics'], REAL_MEASURE_HINT)
  patches.swap(PerformanceObserver.prototype, 'observe', function (incarnation, [options], original) {
    original.call(this, options)
    for (const type of options.entryTypes ?? [options.type])
      if (REAL_ENTRIES.test(type))
        warn(incarnation, `performance entries of the type ${type}`, REAL_MEASURE_HINT)
  })
  patches.swap(Atomics, 'wait', (incarnation, args, original) => {
    const result = original(...args)
    if (result === 'timed-out' && args[3] > 0)
      warn(
        incarnation,
        'Atomics.wait() to sleep',
        'That takes real time, and no virtual time. Await a timer.',
      )
    return result
  })
}

/** Runs the check of one rule on a new bench. If it fails, the error names the mistake wherever that can be found. */
import { assert } from '../../base/errors.ts'
import { type Duration, seconds } from '../../base/time.ts'
import { type AnyModule, moduleFiles } from '../../streams/module.ts'
import { missingMembers } from '../declaration.ts'
import { errorLocators } from '../open-error.ts'
import { locationInStack } from '../stack-frames.ts'
import type { Bench, Check, ComplianceOptions } from './compliance-bench.ts'
import { diagnoseFailure, expectNoFault, thrownText, watchTimers } from './compliance-cause.ts'
import { ModuleMistake, ModuleOpenError } from './compliance-error.ts'
import { lineOfFunction, UseTrace } from './locations.ts'
import { numberedPacket } from './packets.ts'
import { insertBetween, makeRig } from './probe.ts'
import { makeTestRuntime, type TestRuntime } from './runtime.ts'

const ARENA_BYTES = 16 * 1024 * 1024
/** Memory of the last check that passed. Allocating it costs more than most checks, and poison hides its past. */
let spareMemory: Uint8Array | null = null
/** The places that traces have found, by module and by the text of the mistake. */
const tracedLocations = new WeakMap<AnyModule, Map<string, string | null>>()

/** @returns a note on a flaw that breaks no rule; null if there is none */
export function runCheck(info: AnyModule, options: ComplianceOptions, check: Check): string | null {
  const missing = missingMembers(info)
  if (missing !== null) throw new ModuleMistake(`the module ${missing}`)
  const memory = spareMemory ?? new Uint8Array(ARENA_BYTES)
  spareMemory = null
  try {
    const note = runAttempt(makeTestRuntime({ arenaOptions: { memory } }), info, options, check)
    spareMemory = memory
    return note
  } catch (error) {
    if (!(error instanceof ModuleMistake) || error.clue.place) throw error
    const location = tracedLocation(error, info, options, check) ?? locationInSource(error, info, options)
    throw location === null ? error : new ModuleMistake(error.text, { ...error.clue, place: location })
  }
}

function runAttempt(
  test: TestRuntime,
  info: AnyModule,
  options: ComplianceOptions,
  check: Check,
): string | null {
  const armedTimer = watchTimers(test.runtime.timers)
  const bench = openBench(test, info, options)
  try {
    check(bench)
    expectNoFault(test)
    const errors = test.events.filter(({ level }) => level === 'error').map(({ text }) => text)
    assert(errors.length === 0, `the module failed: ${errors.join('; ')}`)
    assert(test.runtime.counters['module-faults'] === 0, 'the module failed')
    // A timer that expires within the module's patience, and does no harm, is tolerated.
    const shortTimer = bench.stream.isClosed ? armedTimer() : null
    bench.settle()
    test.finish()
    expectNoFault(test)
    const longTimer = armedTimer()
    if (longTimer !== null) throw longTimer
    test.advance(seconds(60))
    test.arena.assertWhole()
    return shortTimer?.message ?? null
  } catch (error) {
    throw diagnoseFailure(bench, error) ?? error
  }
}

function openBench(test: TestRuntime, info: AnyModule, options: ComplianceOptions): Bench {
  const rig = makeRig(test, options)
  const message = options.message ?? numberedPacket
  try {
    return {
      ...rig,
      info,
      queue: insertBetween(rig, info, options.open),
      options,
      transparent: options.transparent ?? true,
      message(index) {
        expectNoFault(test)
        return message(test.arena, index)
      },
      settle: () => test.advance(options.patience ?? (0 as Duration)),
    }
  } catch (error) {
    // For a module from a file, the stream has wrapped the error.
    const cause = errorLocators.has(info) ? (error as Error).cause : error
    const stack = (cause as Error | null)?.stack ?? String(cause)
    const clue = { place: locationInStack(stack) ?? moduleFiles.get(info) ?? null }
    throw new ModuleOpenError(`"open" threw: ${thrownText(stack)}`, clue, { cause })
  }
}

/** Repeats the case, which takes the same course, and traces the block that the module misuses. */
function tracedLocation(
  { text, clue }: ModuleMistake,
  info: AnyModule,
  options: ComplianceOptions,
  check: Check,
): string | null {
  if (clue.block === undefined) return null
  const locations = tracedLocations.getOrInsert(info, new Map())
  if (!locations.has(text)) {
    const test = makeTestRuntime({ arenaOptions: { sizeBytes: ARENA_BYTES } })
    const trace = new UseTrace(test.arena)
    try {
      runAttempt(test, info, options, check)
    } catch (rerunError) {
      if (rerunError instanceof ModuleMistake && rerunError.text === text)
        locations.set(text, trace.locationOf(rerunError.clue.block!))
    }
  }
  return locations.get(text) ?? null
}

/** @returns the line of the function that has the mistake, or else only the file */
function locationInSource(
  { clue }: ModuleMistake,
  info: AnyModule,
  { source = '' }: ComplianceOptions,
): string | null {
  const file = moduleFiles.get(info)
  if (file === undefined) return null
  // An asynchronous "put" or "service" is known only by its key, and its function may have another name.
  const functions = [info.write, info.read].map(side => side[clue.procedure as 'put' | 'service'])
  const name = functions.find(one => one?.constructor.name === 'AsyncFunction')?.name ?? clue.procedure
  const line = name ? lineOfFunction(source, name) : null
  return line === null ? file : `${file}:${line}`
}

/** Every host sees the same idle machine, so that guards against overload do not react to the real one. */
import os from 'node:os'
import perfHooks, { type EventLoopUtilization, performance } from 'node:perf_hooks'
import v8 from 'node:v8'
import { currentIncarnation, type ProgramIncarnation } from '../incarnation.ts'
import { isolatePerHost, swapForHosts } from '../isolation/for-hosts.ts'
import type { Patches, Replacement, Untyped } from '../patches.ts'
import { uptimeMs } from './clocks.ts'

const MIB = 2 ** 20
const CPUS = 2
const TOTAL_MEMORY = 8_192 * MIB
const FREE_MEMORY = 6_144 * MIB
const HEAP_LIMIT = 4_096 * MIB
const USAGE = { rss: 64 * MIB, heapTotal: 32 * MIB, heapUsed: 16 * MIB, external: MIB, arrayBuffers: 0 }

/** Keeps the fields of the real result. */
const zeroed = (real: object): object =>
  Object.fromEntries(Object.entries(real).map(([key, value]) => [key, typeof value === 'number' ? 0 : value]))

/** The test's body is left out: it may measure its real process. */
function swapAll(patches: Patches, object: object, replacements: Record<string, Replacement>): void {
  for (const [name, replacement] of Object.entries(replacements))
    swapForHosts(patches, object, name, replacement)
}

function patchOs(patches: Patches): void {
  const cpuOf = (incarnation: ProgramIncarnation): os.CpuInfo => ({
    model: 'Simulated CPU',
    speed: 3_000,
    times: { user: 0, nice: 0, sys: 0, idle: Math.floor(incarnation.machine.clock.now() / 1_000), irq: 0 },
  })
  swapAll(patches, os, {
    // Node reads these variables from the real environment.
    tmpdir() {
      const { TMPDIR, TMP, TEMP } = process.env
      return (TMPDIR || TMP || TEMP || '/tmp').replace(/(.)\/$/, '$1')
    },
    homedir: (_, __, original) => process.env['HOME'] ?? original(),
    cpus: incarnation => Array.from({ length: CPUS }, () => cpuOf(incarnation)),
    availableParallelism: () => CPUS,
    loadavg: () => [0, 0, 0],
    totalmem: () => TOTAL_MEMORY,
    freemem: () => FREE_MEMORY,
  })
  const { navigator } = globalThis as Untyped
  if (navigator)
    isolatePerHost(patches, navigator, ['hardwareConcurrency'], () => ({ hardwareConcurrency: CPUS }))
}

function patchUsage(patches: Patches): void {
  const noTime: Replacement = (_, args, original) => zeroed(original(...args))
  swapAll(patches, process.memoryUsage, { rss: () => USAGE.rss })
  swapAll(patches, process, {
    cpuUsage: noTime,
    threadCpuUsage: noTime,
    resourceUsage: (_, __, original) => ({ ...zeroed(original()), maxRSS: USAGE.rss / 1_024 }),
    memoryUsage: () => ({ ...USAGE }),
    availableMemory: () => FREE_MEMORY,
    constrainedMemory: () => 0,
  })
  swapAll(patches, v8, {
    getHeapSpaceStatistics: (_, __, original) => original().map(zeroed),
    getHeapStatistics: (_, __, original) => ({
      ...zeroed(original()),
      total_heap_size: USAGE.heapTotal,
      total_physical_size: USAGE.heapTotal,
      total_available_size: HEAP_LIMIT - USAGE.heapUsed,
      used_heap_size: USAGE.heapUsed,
      heap_size_limit: HEAP_LIMIT,
      external_memory: USAGE.external,
    }),
  })
}

function utilization(
  incarnation: ProgramIncarnation,
  [first, second]: (EventLoopUtilization | undefined)[],
): EventLoopUtilization {
  const idle = first && second ? first.idle - second.idle : uptimeMs(incarnation) - (first?.idle ?? 0)
  return { idle, active: 0, utilization: 0 }
}

/** While it is enabled, the histogram has one punctual sample. Without any, its mean would be NaN. */
function delayMonitor(_: ProgramIncarnation, [options]: Untyped[], original: Untyped): object {
  // Node checks the options.
  original(options)
  const histogram = perfHooks.createHistogram()
  const clear = histogram.reset.bind(histogram)
  let isEnabled = false
  const sample = (): void => {
    if (isEnabled && histogram.count === 0) histogram.record((options?.resolution ?? 10) * 1e6)
  }
  const switchTo = (state: boolean) => (): boolean => {
    const isChange = state !== isEnabled
    isEnabled = state
    sample()
    return isChange
  }
  const reset = (): void => {
    clear()
    sample()
  }
  const disable = switchTo(false)
  return Object.assign(histogram, { enable: switchTo(true), disable, [Symbol.dispose]: disable, reset })
}

function timingOf(incarnation: ProgramIncarnation): object {
  const duration = uptimeMs(incarnation)
  const milestones = { nodeStart: 0, v8Start: 0, environment: 0, bootstrapComplete: 0, loopStart: 0 }
  const uvMetricsInfo = { loopCount: 0, events: 0, eventsWaiting: 0 }
  const entry = { name: 'node', entryType: 'node', startTime: 0, duration, idleTime: duration, loopExit: -1 }
  return { ...entry, ...milestones, uvMetricsInfo, toJSON: () => ({ ...entry, ...milestones }) }
}

function patchEventLoop(patches: Patches): void {
  const prototype = Object.getPrototypeOf(performance)
  for (const target of [prototype, perfHooks]) swapAll(patches, target, { eventLoopUtilization: utilization })
  swapAll(patches, perfHooks, { monitorEventLoopDelay: delayMonitor })
  const { nodeTiming } = performance
  patches.define(prototype, 'nodeTiming', {
    get() {
      const incarnation = currentIncarnation()
      return incarnation?.node ? timingOf(incarnation) : nodeTiming
    },
  })
}

export function patchMachine(patches: Patches): void {
  patchOs(patches)
  patchUsage(patches)
  patchEventLoop(patches)
}

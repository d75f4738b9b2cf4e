/** Measures the links of one stack for a lab in real time. A stack has one measurement, and a new one replaces it. */
import { type StreamUse, UseMeters } from '../../stack/module/impair/use-meters.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { hostNowUs } from './host-clock.ts'

export interface LinkUseRequest {
  readonly id: string
  /** Begins a measurement at this time of the host's monotonic clock; null only reads. */
  readonly fromUs: number | null
  readonly ends: boolean
}

const measurements = new WeakMap<Runtime, { readonly id: string; readonly meters: UseMeters }>()

/** @returns null if the stack has no measurement with that ID */
export function measureLinks(runtime: Runtime, { id, fromUs, ends }: LinkUseRequest): StreamUse[] | null {
  if (fromUs !== null) {
    measurements.get(runtime)?.meters.close()
    measurements.set(runtime, { id, meters: new UseMeters(runtime, fromUs - hostNowUs()) })
  }
  const measurement = measurements.get(runtime)
  if (measurement?.id !== id) return null
  const uses = measurement.meters.read()
  if (ends && measurements.delete(runtime)) measurement.meters.close()
  return uses
}

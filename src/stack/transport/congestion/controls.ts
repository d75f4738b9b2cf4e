/** Congestion controls by the names that settings use: those built in, and those of one stack. */
import type { Runtime } from '../../streams/runtime.ts'
import { bbr } from './bbr.ts'
import type { CongestionControl } from './control.ts'
import { cubic } from './cubic.ts'
import { newreno } from './newreno.ts'

export const CONGESTION_CONTROLS: Readonly<Record<string, CongestionControl>> = { cubic, newreno, bbr }

export type CongestionName = string

export const CONGESTION_NAMES: readonly CongestionName[] = Object.keys(CONGESTION_CONTROLS)

/** Looks up a congestion control by name. Also accepts `reno`, Linux's name for NewReno. */
export const congestionNamed = (name: unknown, names = CONGESTION_NAMES): CongestionName | undefined =>
  name === 'reno' ? 'newreno' : names.find(known => known === name)

const tables = new WeakMap<Runtime, Map<string, CongestionControl>>()

export function congestionControlsOf(runtime: Runtime): Map<string, CongestionControl> {
  if (!tables.has(runtime)) tables.set(runtime, new Map(Object.entries(CONGESTION_CONTROLS)))
  return tables.get(runtime)!
}

export const congestionNamesOf = (runtime: Runtime): CongestionName[] => [
  ...congestionControlsOf(runtime).keys(),
]

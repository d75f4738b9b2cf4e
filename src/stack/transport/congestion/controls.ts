/** All congestion controls, by the names that settings use. Settings, scripts and simulations follow this table. */
import { cubic } from './cubic.ts'
import { newreno } from './newreno.ts'

export const CONGESTION_CONTROLS = { cubic, newreno }

export type CongestionName = keyof typeof CONGESTION_CONTROLS

export const CONGESTION_NAMES = Object.keys(CONGESTION_CONTROLS) as readonly CongestionName[]

/** Looks up a congestion control by name. Also accepts `reno`, Linux's name for NewReno. */
export const congestionNamed = (name: unknown): CongestionName | undefined =>
  name === 'reno' ? 'newreno' : CONGESTION_NAMES.find(known => known === name)

import { PROBES } from '../probes/index.mjs'
import { NODE_MODULES, runProbe } from './run-probe.mjs'
import { SETTINGS_IN_PROCESS } from './tcp-settings.mjs'

export const run = title =>
  runProbe(PROBES.get(title), { ...NODE_MODULES, ...SETTINGS_IN_PROCESS, slowAddress: process.env.PROBE_FAR })

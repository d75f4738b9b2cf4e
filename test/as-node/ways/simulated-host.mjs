import { PROBES } from '../probes/index.mjs'
import { NODE_MODULES, runProbe } from './run-probe.mjs'

export const run = title => runProbe(PROBES.get(title), NODE_MODULES)

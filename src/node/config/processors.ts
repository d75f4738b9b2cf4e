/** The key `processors` of a node file. */
import * as v from 'valibot'
import { availableCpus } from '../../stack/host/process/resource-limits.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import type { Features } from '../features.ts'
import { configuredServices, type ServicesConfig } from './services.ts'

type KeyPath = (string | number)[]

const PROCESSORS_MAX = 64
/** Start of the name of a wire that leads nowhere. Its link only holds addresses, as in labs. */
const ADDRESS_WIRE = 'self.'
const RULE = `must be a number from 1 to ${PROCESSORS_MAX}, or auto`

export const processorsSchema = v.pipe(
  v.optional(
    v.union(
      [
        v.literal('auto'),
        v.pipe(v.number(), v.integer(RULE), v.minValue(1, RULE), v.maxValue(PROCESSORS_MAX, RULE)),
      ],
      RULE,
    ),
  ),
  v.description(
    'Number of threads that run the stack (1). Each thread handles a share of the connections. auto ' +
      'starts one thread per CPU',
  ),
)

interface ProcessorsConfig {
  readonly processors?: number | 'auto' | undefined
  readonly kind: string
  readonly links: readonly { readonly driver: string; readonly wire?: string }[]
}

/** The number of processors that a node runs with. In virtual time there are no threads, so it has one. */
export function processorCount({ processors = 1 }: ProcessorsConfig, machine: Machine): number {
  if (machine.atRest !== undefined) return 1
  return processors === 'auto' ? Math.min(availableCpus(), PROCESSORS_MAX) : processors
}

/** Reports the parts of a node that cannot be divided among processors. */
export function checkProcessors(
  features: Features,
  config: ProcessorsConfig & { readonly services: ServicesConfig },
  reportError: (path: KeyPath, message: string) => void,
): void {
  if ((config.processors ?? 1) === 1) return
  const refuse = (path: KeyPath, reason: string): void =>
    reportError(path, `${reason}, so it needs "processors: 1"`)
  if (config.kind === 'switch') refuse(['kind'], 'a switch learns all its addresses in one table')
  for (const { name, info } of configuredServices(features, config.services))
    if (info.needsOneProcessor !== undefined) refuse(['services', name], info.needsOneProcessor)
  for (const [i, { driver, wire }] of config.links.entries())
    if (driver === 'own') refuse(['links', i, 'driver'], 'a driver of your own runs in one thread')
    else if (driver === 'wireguard' || (driver === 'wire' && !wire?.startsWith(ADDRESS_WIRE)))
      refuse(['links', i, 'driver'], `a link of the driver ${driver} has one queue`)
}

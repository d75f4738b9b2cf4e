/** Declares the service `names`: a node registers and finds services by name. */

import * as v from 'valibot'
import { declareService } from '../declaration.ts'
import { portNumber, storeAddresses, storePort, wholeNumber } from '../options.ts'
import { isServiceName } from './instance.ts'
import { TTL_MS, TTL_MS_MAX, TTL_MS_MIN } from './limits.ts'
import type { NamesConfig } from './start.ts'

const ANNOUNCE_MAX = 64
const announced = v.pipe(
  v.optional(
    v.pipe(
      v.record(
        v.pipe(
          v.string(),
          v.check(
            text => isServiceName(text),
            'a service has 1 to 62 lower-case letters, digits and inner hyphens',
          ),
        ),
        portNumber,
      ),
      v.check(given => Object.keys(given).length <= ANNOUNCE_MAX, `has at most ${ANNOUNCE_MAX} services`),
    ),
    {},
  ),
  v.description('Services of this node on TCP, which others find as long as it runs: {web: 80}'),
)

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          store: v.pipe(
            storeAddresses,
            v.description(
              'Address of the store that has them, or of several nodes that have it; this node by default',
            ),
          ),
          port: storePort,
          ttlMs: v.pipe(
            v.optional(wholeNumber(TTL_MS_MIN, TTL_MS_MAX), TTL_MS),
            v.description(
              `Milliseconds for which others find what this node has registered, after it has died (${TTL_MS})`,
            ),
          ),
          announce: announced,
        }),
      ],
      'must be {store: ADDRESS}, or false',
    ),
    false,
  ),
  v.transform((value): NamesConfig | null => (value === false ? null : value)),
  v.description('Registers and finds services by name: {store: ADDRESS}'),
)

export const names = declareService({
  options,
  required: ['a store', 'store: ADDRESS'],
  describe: () => ['names'],
  start: async (given, context) => new (await import('./start.ts')).NodeNames(given, context),
})

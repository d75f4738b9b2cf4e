/** Declares the service `member`: a node as a member of a cluster. */

import * as v from 'valibot'
import { HEARTBEAT_MS, HEARTBEAT_MS_MAX, HEARTBEAT_MS_MIN } from '../../cluster/limits.ts'
import { NAME_BYTES } from '../../cluster/member-types.ts'
import { declareService } from '../declaration.ts'
import { storeAddresses, storePort, wholeNumber } from '../options.ts'
import type { MemberConfig } from './start.ts'

const memberName = v.pipe(
  v.string(),
  v.nonEmpty('must be a name'),
  v.check(text => !text.includes('/'), 'has no slash'),
  v.check(text => Buffer.byteLength(text) <= NAME_BYTES, `has at most ${NAME_BYTES} bytes`),
)
const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          cluster: v.pipe(memberName, v.description('Which cluster it belongs to; a store may have several')),
          store: v.pipe(
            storeAddresses,
            v.description(
              "Address of the cluster's store, or of several nodes that have it; this node by default",
            ),
          ),
          port: storePort,
          name: v.pipe(
            v.optional(memberName),
            v.description("What the cluster calls it; the node's name by default"),
          ),
          heartbeatMs: v.pipe(
            v.optional(wholeNumber(HEARTBEAT_MS_MIN, HEARTBEAT_MS_MAX), HEARTBEAT_MS),
            v.description(
              `Milliseconds between signs of life (${HEARTBEAT_MS}); who misses nine has dropped out`,
            ),
          ),
        }),
      ],
      'must be {cluster: NAME, store: ADDRESS}, or false',
    ),
    false,
  ),
  v.transform((value): MemberConfig | null => (value === false ? null : value)),
  v.description('Member of a cluster, whose members share work: {cluster: NAME, store: ADDRESS}'),
)

export const member = declareService({
  options,
  required: ['a cluster', 'cluster: NAME'],
  describe: ({ cluster }) => [`member of ${cluster}`],
  start: async (given, context) => new (await import('./start.ts')).NodeMember(given, context),
})

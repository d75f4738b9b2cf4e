/** Declares the service `rpcbind`, which reports the ports of RPC programs. */

import * as v from 'valibot'
import { RPCBIND_PORT } from '../../../distributed/rpc/rpcbind/well-known.ts'
import { declareService, onUdpAndTcp } from '../../../node/services/declaration.ts'
import { portOption } from '../../../node/services/options.ts'

/** The port of a node's rpcbind, and the callers it accepts entries from. */
export interface RpcbindConfig {
  readonly port: number
  readonly changes: 'local' | 'anyone'
}

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.boolean(),
        v.strictObject({
          port: portOption(RPCBIND_PORT, `Port on UDP and TCP (${RPCBIND_PORT})`),
          changes: v.pipe(
            v.optional(v.picklist(['local', 'anyone']), 'local'),
            v.description(
              'Which servers may register: local (the default) allows only servers on this node, and anyone allows all',
            ),
          ),
        }),
      ],
      'must be true, false, or {port: N, changes: local}',
    ),
    false,
  ),
  v.transform((value): RpcbindConfig | null => {
    if (value === false) return null
    return value === true ? { port: RPCBIND_PORT, changes: 'local' } : value
  }),
  v.description(
    'The rpcbind and port mapper service, which reports the ports of RPC programs. Write true for port ' +
      `${RPCBIND_PORT} on UDP and TCP, or {port: N}`,
  ),
)

export const rpcbind = declareService({
  grants: 'control',
  openBecause: 'Others can only look ports up, unless the option changes says anyone',
  sharesProcess: true,
  options,
  belongsToNetwork: true,
  ports: onUdpAndTcp,
  async start(given, { host }) {
    const { RpcbindServer } = await import('../../../distributed/rpc/rpcbind/server.ts')
    const server = await RpcbindServer.start(host, given)
    return {
      server,
      get counters() {
        return Object.fromEntries(
          Object.entries(server.counters).map(([name, value]) => [`rpcbind-${name}`, value]),
        )
      },
      release: () => server.close(),
    }
  },
})

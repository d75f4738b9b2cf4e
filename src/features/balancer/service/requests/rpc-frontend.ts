/** A farm that balances ONC RPC calls across its backends. */

import { ServerAccess } from '../../../../distributed/rpc/server/access.ts'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { type BackendTarget, BackendTargets } from './backend-targets.ts'
import { Frontend, type FrontendOptions } from './frontend.ts'
import type { RequestFrontend } from './request-frontend.ts'
import { RpcReader } from './rpc-calls.ts'
import { type RpcFarm, RpcFrontendSession } from './rpc-session.ts'

/** Maximum number of server incarnations whose backend is remembered. For others, the backends are tried in turn. */
const INCARNATIONS_MAX = 4_096

/** @param idempotent - numbers of procedures that may run twice */
export function rpcFrontend(
  host: SocketHost,
  options: FrontendOptions,
  idempotent: readonly number[],
): RequestFrontend {
  const targets = new BackendTargets()
  const incarnations = new BoundedMap<string, BackendTarget>(INCARNATIONS_MAX)
  const farm: RpcFarm = {
    host,
    targets,
    incarnations,
    idempotent: new Set(idempotent),
    access: new ServerAccess(host, {}),
    reader: new RpcReader(host.runtime.arena),
    get now() {
      return frontend.now
    },
    learn: (incarnation, target) => incarnations.set(incarnation, target),
    ended: session => frontend.sessions.delete(session),
  }
  const frontend: Frontend<RpcFrontendSession> = new Frontend(
    host,
    targets,
    { ...options, hasOwnTls: true },
    client => new RpcFrontendSession(farm, client),
  )
  targets.onSuspect = target => {
    for (const session of [...frontend.sessions]) session.onUnhealthy(target)
  }
  return { targets, listen: () => frontend.listen(), stop: keepsAddress => frontend.stop(keepsAddress) }
}

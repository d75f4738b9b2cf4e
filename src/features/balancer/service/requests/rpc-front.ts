/** A farm that balances ONC RPC calls across its backends. */

import { ServerAccess } from '../../../../distributed/rpc/server/access.ts'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { type BackendTarget, BackendTargets } from './backend-targets.ts'
import { Front, type FrontOptions } from './front.ts'
import type { RequestFront } from './request-front.ts'
import { RpcReader } from './rpc-calls.ts'
import { type RpcFarm, RpcFrontSession } from './rpc-session.ts'

/** Maximum number of server incarnations whose backend is remembered. For others, the backends are tried in turn. */
const INCARNATIONS_MAX = 4_096

/** @param idempotent - numbers of procedures that may run twice */
export function rpcFront(
  host: SocketHost,
  options: FrontOptions,
  idempotent: readonly number[],
): RequestFront {
  const targets = new BackendTargets()
  const incarnations = new BoundedMap<string, BackendTarget>(INCARNATIONS_MAX)
  const farm: RpcFarm = {
    host,
    targets,
    lives: incarnations,
    idempotent: new Set(idempotent),
    access: new ServerAccess(host, {}),
    reader: new RpcReader(host.runtime.arena),
    get now() {
      return front.now
    },
    learn: (life, target) => incarnations.set(life, target),
    ended: session => front.sessions.delete(session),
  }
  const front: Front<RpcFrontSession> = new Front(
    host,
    targets,
    { ...options, hasOwnTls: true },
    client => new RpcFrontSession(farm, client),
  )
  targets.onTrouble = target => {
    for (const session of [...front.sessions]) session.troubled(target)
  }
  return { targets, listen: () => front.listen(), stop: keepsAddress => front.stop(keepsAddress) }
}

/** A farm that balances ONC RPC calls across its backends. */

import { ServerAccess } from '../../../../distributed/rpc/server/access.ts'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { Front, type FrontOptions } from './front.ts'
import { type BackendTarget, BackendTargets } from './places.ts'
import type { RequestFront } from './request-front.ts'
import { RpcReader } from './rpc-calls.ts'
import { type RpcFarm, RpcFrontSession } from './rpc-session.ts'

/** Maximum number of server incarnations whose backend is remembered. For others, the backends are tried in turn. */
const LIVES_MAX = 4_096

/** @param idempotent - numbers of procedures that may run twice */
export function rpcFront(
  host: SocketHost,
  options: FrontOptions,
  idempotent: readonly number[],
): RequestFront {
  const places = new BackendTargets()
  const lives = new BoundedMap<string, BackendTarget>(LIVES_MAX)
  const farm: RpcFarm = {
    host,
    places,
    lives,
    idempotent: new Set(idempotent),
    access: new ServerAccess(host, {}),
    reader: new RpcReader(host.runtime.arena),
    get now() {
      return front.now
    },
    learn: (life, place) => lives.set(life, place),
    ended: session => front.sessions.delete(session),
  }
  const front: Front<RpcFrontSession> = new Front(
    host,
    places,
    { ...options, hasOwnTls: true },
    client => new RpcFrontSession(farm, client),
  )
  places.onTrouble = place => {
    for (const session of [...front.sessions]) session.troubled(place)
  }
  return { places, listen: () => front.listen(), stop: keepsAddress => front.stop(keepsAddress) }
}

/** A farm that balances HTTP/1 requests across its backends. */
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { Front, type FrontOptions } from './front.ts'
import { type HttpFarm, HttpSession } from './http-session.ts'
import { BackendTargets } from './places.ts'
import type { RequestFront } from './request-front.ts'
import { Upstreams } from './upstream.ts'

export function httpFront(
  host: SocketHost,
  options: FrontOptions,
  limits: Pick<HttpFarm, 'answerMs' | 'idleMs'>,
): RequestFront {
  const places = new BackendTargets()
  const upstreams = new Upstreams(host.runtime)
  const farm: HttpFarm = {
    places,
    upstreams,
    ...limits,
    get now() {
      return front.now
    },
    ended: (session: HttpSession) => front.sessions.delete(session),
  }
  const front: Front<HttpSession> = new Front(host, places, options, client => new HttpSession(farm, client))
  places.onTrouble = place => {
    upstreams.close(place)
    for (const session of [...front.sessions]) session.troubled(place)
  }
  return {
    places,
    listen: () => front.listen(),
    stop: keepsAddress => {
      front.stop(keepsAddress)
      upstreams.close()
    },
  }
}

/** A farm that balances HTTP/1 requests across its backends. */
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { BackendTargets } from './backend-targets.ts'
import { Front, type FrontOptions } from './front.ts'
import { type HttpFarm, HttpSession } from './http-session.ts'
import type { RequestFront } from './request-front.ts'
import { Upstreams } from './upstream.ts'

export function httpFront(
  host: SocketHost,
  options: FrontOptions,
  limits: Pick<HttpFarm, 'answerMs' | 'idleMs'>,
): RequestFront {
  const targets = new BackendTargets()
  const upstreams = new Upstreams(host.runtime)
  const farm: HttpFarm = {
    targets,
    upstreams,
    ...limits,
    get now() {
      return front.now
    },
    ended: (session: HttpSession) => front.sessions.delete(session),
  }
  const front: Front<HttpSession> = new Front(host, targets, options, client => new HttpSession(farm, client))
  targets.onTrouble = target => {
    upstreams.close(target)
    for (const session of [...front.sessions]) session.troubled(target)
  }
  return {
    targets,
    listen: () => front.listen(),
    stop: keepsAddress => {
      front.stop(keepsAddress)
      upstreams.close()
    },
  }
}

/** A farm that balances HTTP/1 requests across its backends. */
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { BackendTargets } from './backend-targets.ts'
import { Frontend, type FrontendOptions } from './frontend.ts'
import { type HttpFarm, HttpSession } from './http-session.ts'
import type { RequestFrontend } from './request-frontend.ts'
import { UpstreamPool } from './upstream.ts'

export function httpFrontend(
  host: SocketHost,
  options: FrontendOptions,
  limits: Pick<HttpFarm, 'answerMs' | 'idleMs'>,
): RequestFrontend {
  const targets = new BackendTargets()
  const upstreams = new UpstreamPool(host.runtime)
  const farm: HttpFarm = {
    targets,
    upstreams,
    ...limits,
    get now() {
      return frontend.now
    },
    ended: (session: HttpSession) => frontend.sessions.delete(session),
  }
  const frontend: Frontend<HttpSession> = new Frontend(
    host,
    targets,
    options,
    client => new HttpSession(farm, client),
  )
  targets.onSuspect = target => {
    upstreams.close(target)
    for (const session of [...frontend.sessions]) session.onUnhealthy(target)
  }
  return {
    targets,
    listen: () => frontend.listen(),
    stop: keepsAddress => {
      frontend.stop(keepsAddress)
      upstreams.close()
    },
  }
}

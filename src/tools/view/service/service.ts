/** Serves a node's own page. The node is watched only while a browser asks. */
import type { Socket } from 'node:net'
import type { RunningService, ServiceContext } from '../../../node/services/declaration.ts'
import { listHostPort } from '../../../node/status/port-access.ts'
import type { PageAccess } from './access.ts'
import { LOOPBACK, listenOnHost, listenOnNode } from './listen.ts'
import { admitOwnUser } from './own-user.ts'
import type { SelfView, SelfViewOptions } from './page-source.ts'

/** Time without a request after which the watch ends and its events are forgotten, in ms. */
const IDLE_MS = 120_000
const REFUSAL =
  "Only the node's user and root may open this web UI. To share it, add to the node file: services: {view: {ticket: SECRET}}"

interface ViewConfig {
  readonly port: number
  readonly address?: string | undefined
  readonly ticket?: string | undefined
  readonly plumb: boolean
}

export interface ViewContext extends ServiceContext {
  /** Loads the function with which the node watches itself, for its page. The feature adds it. */
  loadSelfView(): Promise<(options: SelfViewOptions) => SelfView>
}

export async function startView(config: ViewConfig, context: ViewContext): Promise<RunningService> {
  const { port, address, ticket, plumb } = config
  const viewSelf = await context.loadSelfView()
  let view: SelfView | null = null
  const closeView = (): void => {
    view?.close()
    view = null
  }
  const idle = setTimeout(closeView, IDLE_MS).unref()
  const getView = (): SelfView => {
    idle.refresh()
    return (view ??= viewSelf({ port, mayPlumb: plumb }))
  }
  const access: PageAccess = ticket !== undefined ? { ticket } : address === undefined ? 'local' : 'gate'
  const endpoint = { port, address: address ?? LOOPBACK, service: 'view' }
  const ports = [await listenOnNode(context.network, endpoint, getView, access)]
  const release = (): void => {
    clearTimeout(idle)
    for (const one of ports) one.close()
    closeView()
  }
  try {
    const admits = ticket === undefined ? (socket: Socket) => admitOwnUser(socket, REFUSAL) : undefined
    if (address === undefined) {
      ports.push(await listenOnHost(context.host, LOOPBACK, port, port, admits))
      const callers = [ticket === undefined ? "the node's user and root" : 'holders of the ticket']
      ports.push({ port, close: listHostPort(context.host.runtime, 'view', LOOPBACK, port, callers) })
    }
  } catch (error) {
    release()
    throw error
  }
  return { release }
}

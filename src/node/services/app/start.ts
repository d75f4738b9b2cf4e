/** Runs a program on this thread as `node FILE` would, with the node's sockets behind Node's modules. */

import { declareCounters, plainCounters, TALLY } from '../../../stack/base/counters.ts'
import { loadAsMain, refuseWorkers } from '../../../stack/host/process/main-module.ts'
import { expectProgram } from '../../../stack/host/process/uncaught.ts'
import { interceptNodeSockets } from '../../../stack/socket/behind-node.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { Server } from '../../../stack/socket/net/net.ts'
import type { RunningService, ServiceContext } from '../declaration.ts'
import { waitForStart } from '../wait-for-start.ts'

const COUNTERS = declareCounters({
  connections: TALLY,
})

interface Program {
  readonly module: string
  readonly args: readonly string[]
}

/** @throws StackError if the program cannot be loaded, or throws while it loads */
export async function startApp({ module, args }: Program, context: ServiceContext): Promise<RunningService> {
  const { host: node, processor } = context
  // Under `trust` the node's host is a proxy, which would slow down every event of a socket.
  const host: SocketHost = {
    runtime: node.runtime,
    service: 'app',
    keepalive: node.keepalive!,
    get hosts() {
      return node.hosts ?? {}
    },
    findName: (name, family) => node.findName!(name, family),
  }
  const servers = new Set<Server>()
  const counters = plainCounters(COUNTERS)
  const giveSocketsBack = interceptNodeSockets(host, server => {
    server.on('listening', () => servers.add(server)).on('close', () => servers.delete(server))
    server.on('connection', () => counters.connections++)
  })
  const allowWorkers = refuseWorkers()
  const restore = (): void => {
    allowWorkers()
    giveSocketsBack()
  }
  process.env['PUTNEXT_PROCESSOR'] = String(processor.index)
  expectProgram()
  let loading = Promise.resolve()
  const load = (): Promise<void> => {
    loading = loadAsMain(context.path(module), args, () => context.importFile(module))
    return loading
  }
  try {
    await waitForStart(load, context)
  } catch (error) {
    // If the start was given up, the program goes on loading, and must not listen on the machine's network.
    void loading.then(restore, restore)
    throw error
  }
  return {
    counters,
    close() {
      for (const server of servers) server.close()
    },
    release: restore,
  }
}

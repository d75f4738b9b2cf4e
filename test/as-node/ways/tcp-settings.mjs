// Reads the settings of a connection where they take effect, since a program cannot observe them on a loopback.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { json } from 'node:stream/consumers'

/** Returns the lowest handle of a socket, also below TLS. */
function handleOf(socket) {
  let handle = socket._handle
  while (handle._parent) handle = handle._parent
  return handle
}

const fromStack = ({ noDelay, keepAlive, keepIdleMs, keepIntervalMs, keepProbes, trafficClass }) => ({
  noDelay,
  keepAlive: keepAlive && { idle: keepIdleMs / 1000, interval: keepIntervalMs / 1000, count: keepProbes },
  typeOfService: trafficClass,
})

export const settingsOnKernel = calls => ({
  async tcpSettings(socket) {
    const { setNoDelay = [], setKeepAlive = [], setTypeOfService = [0] } = calls.get(handleOf(socket)) ?? {}
    // The defaults are libuv's.
    const [isOn, idle, interval = 1, count = 10] = setKeepAlive
    const keepAlive = Boolean(isOn) && { idle, interval, count }
    return { noDelay: Boolean(setNoDelay[0]), keepAlive, typeOfService: setTypeOfService[0] }
  },
  backlogOf: async accepted => calls.get(accepted.server._handle).listen[0],
})

/** @param describe - resolves to the descriptions of the drivers of all streams on a socket's stack */
function settingsOnStack(describe) {
  const find = async (socket, remotePort) =>
    (await describe(socket)).find(
      each =>
        String(each?.local).endsWith(`:${socket.localPort}`) && each.remote?.split(':').at(-1) === remotePort,
    )
  return {
    tcpSettings: async socket => fromStack((await find(socket, String(socket.remotePort))).settings),
    backlogOf: async accepted => (await find(accepted, undefined)).backlog,
  }
}

export const SETTINGS_IN_PROCESS = settingsOnStack(socket =>
  [...handleOf(socket).tcp.connection.stream.runtime.streams].map(({ bottom }) =>
    bottom.info.describe?.(bottom.state),
  ),
)

export const SETTINGS_IN_NODE = settingsOnStack(async () => {
  // The node answers `listen` only after it has handled the program's earlier calls.
  await once(net.createServer().listen(0).close(), 'close')
  const request = http.get({ socketPath: process.env.PUTNEXT_CONTROL, path: '/plumbing', agent: false })
  const { streams } = await json((await once(request, 'response'))[0])
  return streams.map(({ instances }) => instances.at(-1).settings)
})

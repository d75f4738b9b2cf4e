// What the probes of `net` share.
import { once } from 'node:events'
import { openSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export const HERE = '127.0.0.1'

/** Opens a connection to a new server, and returns both ends. */
export async function pair({ net, listen, own }, clientOptions = {}, serverOptions = {}) {
  const server = net.createServer(serverOptions)
  const port = await listen(server)
  const client = own(net.connect({ port, host: HERE, ...clientOptions }))
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
  return { client, accepted, server, port }
}

/** Resolves to 'connected', or to the code of the error. */
export const attempt = ({ net, own }, options) =>
  once(own(net.connect(options)), 'connect').then(
    () => 'connected',
    error => error.code,
  )

/** Returns a descriptor of the kernel that needs no network. */
export const openFifo = () => openSync(process.env.PROBE_FIFO, 'r+')

let paths = 0
export const newPath = () => join(tmpdir(), `${process.pid}-${paths++}.sock`)

/** `simulate` ends the test when a host does this. */
export const notSimulated = documented => ({ ways: ['simulate'], documented, threw: 'ERR_NOT_SUPPORTED' })

/** The HTTP file server on a node's own stack. */
import type { Socket } from 'node:net'
import type { ListenOptions, StreamNetwork, StreamSocket } from '../declaration.ts'
import { type LimitReporter, ServiceLimit } from '../service-limit.ts'
import type { RequestCounters } from './file-handler.ts'
import { createFileServer, type FileServerOptions } from './file-server.ts'
import { endWithStatus } from './request-queue.ts'
import { realDirectory } from './served-directory.ts'

/** Most connections at once. Further ones get "503 Service Unavailable". */
const CONNECTIONS_MAX = 1_024
/** Maximum connections that are being sent a 503 at once; further ones are reset. */
const REFUSALS_MAX = 64

export interface FileService {
  readonly address: string
  readonly port: number
  /** The served directory, with symbolic links resolved. */
  readonly directory: string
  /** Connections accepted, connections refused at the limit, and requests. */
  readonly counters: Readonly<Record<'files-accepted' | 'files-refused-full', number> & RequestCounters>
  close(): void
}

export interface FileServiceOptions extends FileServerOptions {
  readonly port: number
  readonly address?: string | undefined
  /** Called when the server reaches its connection limit. */
  readonly reportLimit: LimitReporter
  readonly connectionsMax?: number
}

/**
 * Listens and serves.
 * @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS` for the directory; `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`
 */
export async function startFileService(
  network: StreamNetwork,
  options: FileServiceOptions,
): Promise<FileService> {
  const { port, address, reportLimit, connectionsMax = CONNECTIONS_MAX, ...served } = options
  const requests = { 'files-answered': 0, 'files-failed': 0 }
  const server = createFileServer(served, requests)
  const listenOptions: ListenOptions = {
    port,
    service: 'files',
    ...(address === undefined ? {} : { address }),
  }
  const listener = await network.listenStreams(listenOptions)
  // Emit 'listening' as node:http itself would: this starts its checks for connections that send nothing.
  server.emit('listening')
  const open = new Set<StreamSocket>()
  const refusals = new Set<StreamSocket>()
  const limitText = `${connectionsMax} connections to port ${listener.port} are open (the limit); new ones are refused`
  const limit = new ServiceLimit(reportLimit, 'files.full', limitText)
  let accepted = 0
  listener.onConnection = socket => {
    const isFull = open.size >= connectionsMax
    const among = isFull ? refusals : open
    if (isFull) limit.refuse()
    else accepted++
    if (isFull && refusals.size >= REFUSALS_MAX) return void socket.resetAndDestroy()
    among.add(socket)
    socket.on('close', () => among.delete(socket))
    socket.on('error', () => {})
    // Disable Nagle as node:http does on its own sockets, so that the end of a response does not wait for an ACK.
    socket.setNoDelay(true)
    if (isFull) endWithStatus(socket, '503 Service Unavailable')
    else server.emit('connection', socket as unknown as Socket)
  }
  return {
    address: listener.address,
    port: listener.port,
    directory: realDirectory(options.directory),
    get counters() {
      return { 'files-accepted': accepted, 'files-refused-full': limit.refused, ...requests }
    },
    close: () => {
      listener.close()
      server.close()
      for (const socket of [...open, ...refusals]) socket.destroy()
    },
  }
}

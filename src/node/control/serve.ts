/** POST /serve: serves a directory over HTTP on the node's own stack, for as long as the client stays connected. */

import { anyAborted } from '../../stack/base/delay.ts'
import { portInUse } from '../network/port-in-use.ts'
import type { RequestEntry } from '../services/files/file-server.ts'
import { type FileService, startFileService } from '../services/files/file-service.ts'
import type { ControlContext } from './context.ts'
import type { ServeRequest } from './requests.ts'

/** One line of the response to POST /serve. */
export type ServeLine =
  | {
      readonly kind: 'listening'
      readonly address: string
      readonly port: number
      readonly directory: string
    }
  | ({ readonly kind: 'request' } & RequestEntry)

export async function postServe({ node, body, response, signal }: ControlContext): Promise<void> {
  const report = (line: ServeLine): void => {
    // Drop lines for a slow reader instead of delaying requests.
    if (!response.destroyed && !response.writableNeedDrain) response.write(`${JSON.stringify(line)}\n`)
  }
  const { directory, ...options } = body as ServeRequest
  const service: FileService = await startFileService(node.network, {
    ...options,
    directory,
    reportLimit: (name, text) => node.events.add('warn', name, text),
    onRequest: entry => report({ kind: 'request', ...entry }),
  }).catch(error => {
    throw portInUse(node.features, error, 'tcp', options.port, node.config.services)
  })
  try {
    response.writeHead(200, { 'content-type': 'application/x-ndjson' })
    report({ kind: 'listening', address: service.address, port: service.port, directory: service.directory })
    node.events.add('info', 'files.started', `${service.directory} on port ${service.port}`)
    await anyAborted(signal)
  } finally {
    service.close()
    node.events.add('info', 'files.ended', `${service.directory} on port ${service.port}`)
  }
}

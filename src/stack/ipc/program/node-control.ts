/** A relay's requests to the node's control port. */
import { request } from '../../host/node-http.ts'
import type { LookupConfig } from './messages.ts'

const CONTROL_MS = 2_000
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024

/** A node's configuration for name lookups. @returns null if the node does not report it */
export const fetchLookupConfig = (control: string | null): Promise<LookupConfig | null> =>
  controlRequest(control, 'GET', '/names') as Promise<LookupConfig | null>

/** Asks a node to open its port for programs at `path`, as `putnext run` does. */
export const openPort = (control: string | null, path: string): Promise<unknown> =>
  controlRequest(control, 'POST', '/programs', { path })

/** @returns null without an answer */
function controlRequest(
  control: string | null,
  method: string,
  path: string,
  body?: object,
): Promise<unknown> {
  if (control === null) return Promise.resolve(null)
  return new Promise(resolve => {
    const fail = (): void => resolve(null)
    const headers = { 'content-type': 'application/json' }
    const options = { socketPath: control, method, path, headers, agent: false, timeout: CONTROL_MS }
    const outgoing = request(options)
    outgoing.on('error', fail).on('timeout', () => outgoing.destroy(new Error('late')))
    outgoing.on('response', response => {
      let text = ''
      response.setEncoding('utf8').on('error', fail)
      response.on('data', part => {
        text += part
        if (text.length > RESPONSE_BYTES_MAX) response.destroy(new Error('too long'))
      })
      response.on('end', () => resolve(response.statusCode === 200 ? JSON.parse(text) : null))
    })
    outgoing.end(body === undefined ? undefined : JSON.stringify(body))
  })
}

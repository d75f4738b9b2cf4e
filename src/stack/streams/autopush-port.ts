/** The `port` of an autopush entry, which selects connections by the port of their server. */
import { StackError } from '../base/errors.ts'
import { type DrivenStream, kindOfStream } from './stream-kinds.ts'

const PORT_MAX = 65_535

/** The part of a connection's or a listener's state that names its ports. */
interface NamedEnd {
  readonly isClient?: boolean
  readonly local: { readonly port: number }
  readonly remote: { readonly port: number }
}

const isPort = (port: unknown): boolean =>
  typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= PORT_MAX

/** @returns null for a port or a list of ports */
export function portProblem(port: unknown): string | null {
  if (Array.isArray(port) ? port.length > 0 && port.every(isPort) : isPort(port)) return null
  return `port must be a number from 1 to ${PORT_MAX} or a list of such numbers, not ${JSON.stringify(port)}`
}

/** A datagram socket opens before it is bound, and may then send to any port, so no port could select it. */
export const noConnections = (driver: string): string =>
  `"port" selects connections, and ${driver} has none; remove it, and let the module read the ports of each packet`

/** @throws StackError `ERR_BAD_CONFIG` for a link or a datagram socket, which would silently lack the module */
export function hasServerPort(stream: DrivenStream, wanted: number | readonly number[]): boolean {
  const kind = kindOfStream(stream)
  if (kind === 'control') return false
  if (kind !== 'connection' && kind !== 'listener')
    throw new StackError('ERR_BAD_CONFIG', `autopush: ${noConnections(stream.driver.name)}`)
  const end = stream.driverState as NamedEnd
  const { port } = end.isClient ? end.remote : end.local
  return typeof wanted === 'number' ? port === wanted : wanted.includes(port)
}

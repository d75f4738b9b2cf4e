/** Options and settings of endpoints, limited to those that Node's kernel sockets support. */
import { StackError } from '../base/errors.ts'
import { HEAD_HIWAT } from '../streams/stream-head.ts'
import { flag, integer } from '../transport/arguments.ts'
import { type EndpointSettings, RECEIVE_BYTES_MAX, RECEIVE_BYTES_MIN } from '../transport/udp-options.ts'

const DEFAULTS: Required<EndpointSettings> = {
  ttl: 0,
  trafficClass: 0,
  broadcast: false,
  multicastTtl: 1,
  multicastLoopback: true,
  multicastInterface: '',
  dontFragment: false,
  superDatagrams: false,
  receiveBytes: HEAD_HIWAT,
}

function text(given: Readonly<Record<string, unknown>>, name: string, otherwise: string): string {
  const value = given[name] ?? otherwise
  if (typeof value !== 'string') throw new StackError('ERR_BAD_ARGUMENT', `set: ${name} has to be text`)
  return value
}

/**
 * Merges `given` into the current settings.
 * @param before - null for a new socket's defaults
 * @throws StackError `ERR_BAD_ARGUMENT`; `ERR_NOT_SUPPORTED` for a setting that Node's kernel sockets lack
 */
export function readUdpSettings(
  given: EndpointSettings,
  before: Required<EndpointSettings> | null,
): Required<EndpointSettings> {
  const was = before ?? DEFAULTS
  const fields = given as Readonly<Record<string, unknown>>
  const number = (
    name: 'ttl' | 'trafficClass' | 'receiveBytes' | 'multicastTtl',
    min: number,
    max: number,
  ): number => (fields[name] === undefined ? was[name] : integer('set', name, fields[name], min, max))
  const settings = {
    ttl: number('ttl', 0, 255),
    trafficClass: number('trafficClass', 0, 255),
    broadcast: flag(fields, 'broadcast', was.broadcast),
    multicastTtl: number('multicastTtl', 0, 255),
    multicastLoopback: flag(fields, 'multicastLoopback', was.multicastLoopback),
    multicastInterface: text(fields, 'multicastInterface', was.multicastInterface),
    dontFragment: flag(fields, 'dontFragment', was.dontFragment),
    // Accepted but without effect: kernel sockets never deliver super-datagrams here.
    superDatagrams: flag(fields, 'superDatagrams', was.superDatagrams),
    receiveBytes: number('receiveBytes', RECEIVE_BYTES_MIN, RECEIVE_BYTES_MAX),
  }
  const refused = settings.trafficClass !== 0 ? 'trafficClass' : settings.dontFragment ? 'dontFragment' : null
  if (refused !== null)
    throw new StackError('ERR_NOT_SUPPORTED', `udp: ${refused} cannot be set on the kernel's sockets`)
  return settings
}

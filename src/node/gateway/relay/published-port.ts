/** The words for a port of the host that leads inwards. */
import { parseAddress } from '../../../stack/base/address/address.ts'
import { isPort, splitPortMapping } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'

/** A port on the host that is forwarded to a program behind the gateway. */
export interface PublishedPort {
  readonly protocol: 'tcp' | 'udp'
  /** Address and port on the host. */
  readonly address: string
  readonly port: number
  /** Port of the program. */
  readonly to: number
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function parsePublished(text: string): PublishedPort {
  const [, mapping = '', protocol] = /^((?:[^%]*:)?\d+:\d+)(?:\/(tcp|udp))?$/.exec(text) ?? []
  const { address, port, to } = splitPortMapping(mapping)
  if (parseAddress(address) !== null && port <= 65_535 && isPort(to))
    return { protocol: protocol === 'udp' ? 'udp' : 'tcp', address, port, to }
  throw new StackError('ERR_BAD_ARGUMENT', `cannot publish ${JSON.stringify(text)}`, {
    hint: 'write [ADDRESS:]HOST_PORT:PORT[/udp], as 8080:80 or 0.0.0.0:5353:53/udp; host port 0 takes a free one',
  })
}

/** Reads the addresses of farms and backends from text. */
import {
  formatAddress,
  isMulticast,
  isUnspecified,
  parseAddress,
} from '../../../stack/base/address/address.ts'
import { isPort, splitHostPort } from '../../../stack/base/address/hosts.ts'

/** Returns an address in canonical form, so that all its spellings compare equal; null if a server cannot have it. */
export function readHost(text: string): string | null {
  const found = parseAddress(text)
  return found === null || isMulticast(found) || isUnspecified(found) ? null : formatAddress(found)
}

/** Parses `10.0.0.1`, `10.0.0.1:8080` or `[fd00::1]:8080`; returns null for anything else. */
export function readBackend(text: string): { readonly address: string; readonly port: number } | null {
  const bareHost = readHost(text)
  if (bareHost !== null) return { address: bareHost, port: 0 }
  const [given = '', port] = splitHostPort(text)
  const host = readHost(given)
  const number = Number(port)
  return host !== null && isPort(number) ? { address: host, port: number } : null
}

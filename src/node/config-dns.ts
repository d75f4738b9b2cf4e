/** The part of a node's configuration that makes it a DNS server. */
import { isIP } from 'node:net'
import * as v from 'valibot'
import { DNS_PORT } from '../service/naming/dns/constants.ts'
import { isDnsName } from '../service/naming/dns/names-text.ts'
import { type KernelPlace, kernelKeys } from './config-kernel.ts'

export interface DnsConfig extends KernelPlace {
  readonly domain: string
  readonly port: number
  readonly ttl: number
  readonly forward: readonly string[]
}

const DOMAIN = 'lan'
/** Changes are told to nobody, so answers are not kept for long. */
const TTL_SECONDS = 5
const TTL_SECONDS_MAX = 86_400
const FORWARD_MAX = 8
const PORT = 'must be 1 to 65535'
const TTL = `must be a whole number of seconds, 0 to ${TTL_SECONDS_MAX}`

const address = v.pipe(
  v.string(),
  v.check(text => isIP(text) !== 0, 'must be an address'),
)

export const dns = v.pipe(
  v.optional(
    v.union(
      [
        v.boolean(),
        v.strictObject({
          domain: v.pipe(
            v.optional(
              v.pipe(
                v.string(),
                v.check(isDnsName, 'must be a domain, as in lan'),
                v.transform(text => text.toLowerCase().replace(/\.$/, '')),
              ),
              DOMAIN,
            ),
            v.description(`Under which services are found: SERVICE.DOMAIN (${DOMAIN})`),
          ),
          port: v.pipe(
            v.optional(
              v.pipe(v.number(PORT), v.integer(PORT), v.minValue(1, PORT), v.maxValue(65_535, PORT)),
              DNS_PORT,
            ),
            v.description(`Port on UDP and TCP (${DNS_PORT})`),
          ),
          ttl: v.pipe(
            v.optional(
              v.pipe(v.number(TTL), v.integer(TTL), v.minValue(0, TTL), v.maxValue(TTL_SECONDS_MAX, TTL)),
              TTL_SECONDS,
            ),
            v.description(`Seconds for which others may keep an answer (${TTL_SECONDS})`),
          ),
          ...kernelKeys,
          forward: v.pipe(
            v.optional(
              v.pipe(v.array(address), v.maxLength(FORWARD_MAX, `has at most ${FORWARD_MAX} addresses`)),
              [],
            ),
            v.description(
              'DNS servers that are asked for all other names; without any, such questions are refused',
            ),
          ),
        }),
      ],
      'must be true, false, or {domain: NAME}',
    ),
    false,
  ),
  v.transform((value): DnsConfig | null => {
    if (value === false) return null
    return value === true ? { domain: DOMAIN, port: DNS_PORT, ttl: TTL_SECONDS, forward: [] } : value
  }),
  v.description(
    `DNS server for services and hosts: true for the domain ${DOMAIN}, or {domain: NAME, forward: [ADDRESS]}`,
  ),
)

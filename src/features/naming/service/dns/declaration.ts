/** Declares the service `dns`: a DNS server for services and hosts. */

import * as v from 'valibot'
import { declareClusterService } from '../../../../distributed/serving/cluster-service.ts'
import { DNS_PORT, DNS_TLS_PORT, DNS_TLS_PROTOCOLS, isDnsName } from '../../../../node/dns/constants.ts'
import { onUdpAndTcp } from '../../../../node/services/declaration.ts'
import {
  addressNeedsKernel,
  descriptionWithDefault,
  ipAddress,
  kernelKeys,
  portNumber,
  portOption,
  wholeNumber,
} from '../../../../node/services/options.ts'
import type { DnsConfig } from './start.ts'

const DOMAIN = 'lan'
/** Clients are not notified of changes, so answers must not be cached for long. */
const TTL_SECONDS = 5
const TTL_SECONDS_MAX = 86_400
const FORWARD_MAX = 8
const TTL = `must be a whole number of seconds, 0 to ${TTL_SECONDS_MAX}`

const options = v.pipe(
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
            v.description(`Domain in which services appear, as SERVICE.DOMAIN (${DOMAIN})`),
          ),
          port: portOption(DNS_PORT, `Port on UDP and TCP (${DNS_PORT})`),
          tlsPort: v.pipe(
            v.optional(portNumber),
            descriptionWithDefault('TCP port for DNS over TLS, if the node has trust', DNS_TLS_PORT),
          ),
          ttl: v.pipe(
            v.optional(wholeNumber(0, TTL_SECONDS_MAX, TTL), TTL_SECONDS),
            v.description(`Time for which clients may cache an answer, in seconds (${TTL_SECONDS})`),
          ),
          ...kernelKeys,
          forward: v.pipe(
            v.optional(
              v.pipe(v.array(ipAddress), v.maxLength(FORWARD_MAX, `has at most ${FORWARD_MAX} addresses`)),
              [],
            ),
            v.description(
              'DNS servers to which queries for all other names are forwarded. Without this option, ' +
                'those queries are refused',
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
    `A DNS server for services and hosts. Write true for the domain ${DOMAIN}, or {domain: NAME, forward: [ADDRESS]}`,
  ),
)

export const dns = declareClusterService({
  grants: 'answers',
  sharesProcess: true,
  precedesCentre: true,
  uses: () => ['names'],
  errorRate: { done: ['answered'], failed: ['forward-failed', 'refused-full', 'no-buffers'] },
  options,
  ports: onUdpAndTcp,
  underTrust: {
    protocols: DNS_TLS_PROTOCOLS,
    ports: ({ port, tlsPort = DNS_TLS_PORT }) => [
      { protocol: 'tcp', port: tlsPort },
      { protocol: 'udp', port },
      { protocol: 'tcp', port, plain: true },
    ],
  },
  check: addressNeedsKernel,
  start: async (given, context) => (await import('./start.ts')).startDns(given, context),
})

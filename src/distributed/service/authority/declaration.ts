/** Declares the service `authority`: an ACME server that certifies nodes and hosts. */

import * as v from 'valibot'
import { declareService, onTcp } from '../../../node/services/declaration.ts'
import { addressNeedsKernel, kernelKeys } from '../../../node/services/kernel-options.ts'
import { directoryOption, ipAddress, portOption, timeOption } from '../../../node/services/options.ts'
import { isNamePattern } from './policy.ts'
import { AUTHORITY_PORT, type AuthorityConfig } from './settings.ts'

const file = (text: string) => v.pipe(v.optional(v.string('must be the path of a file')), v.description(text))
const PATTERN = 'must be a name, *.DOMAIN, an address, or a prefix as 10.0.0.0/24'

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          directory: directoryOption(
            'Directory that "putnext ca init" made, and place of its state; relative to this file',
          ),
          certificate: file("The authority's certificate, as a path or PEM text (DIRECTORY/authority.crt)"),
          key: file("The authority's key, as a path or PEM text (DIRECTORY/authority.key)"),
          port: portOption(AUTHORITY_PORT, `TCP port (${AUTHORITY_PORT})`),
          lifetime: timeOption('1d', '5s', '398d', 'Lifetime of a certificate'),
          refresh: timeOption(
            '1min',
            '1s',
            '1d',
            'Longest time between two fetches of the revocation list by a node',
          ),
          names: v.pipe(
            v.optional(
              v.array(v.pipe(v.string(PATTERN), v.check(isNamePattern, PATTERN)), 'must be a list'),
              [],
            ),
            v.description(
              'Names that ACME clients get without a code: NAME, *.DOMAIN, addresses and prefixes (none)',
            ),
          ),
          httpPort: portOption(80, 'Port on which the challenge http-01 is fetched (80)'),
          nameServers: v.pipe(
            v.optional(v.array(ipAddress, 'must be a list of addresses'), []),
            v.description('Name servers for the challenge dns-01, which is off without them'),
          ),
          ...kernelKeys,
        }),
      ],
      'must be {directory: PATH}, or false',
    ),
    false,
  ),
  v.transform((value): AuthorityConfig | null => (value === false ? null : value)),
  v.description(
    'Certificate authority for nodes, and for ACME clients such as certbot: {directory: PATH, port: ' +
      `${AUTHORITY_PORT}}. Needs the key trust`,
  ),
)

export const authority = declareService({
  precedesCentre: true,
  // The node renews its own certificate there.
  fixes: ['authority'],
  options,
  required: ['a directory', 'directory: PATH'],
  inLab: { directory: 'path', nameServers: 'node' },
  ports: onTcp,
  underTrust: { hasOwnTls: true },
  check: addressNeedsKernel,
  async start(given, context) {
    const { AuthorityService } = await import('./service.ts')
    const service = await AuthorityService.start(given, context)
    const close = (): Promise<void> => service.close()
    return {
      service,
      get counters() {
        return service.counters
      },
      close,
      abandon: () => void close().catch(() => {}),
    }
  },
})

/** Declares the service `authority`: an ACME server that certifies nodes and hosts. */

import * as v from 'valibot'
import { declareClusterService } from '../../../../distributed/serving/cluster-service.ts'
import { onTcp } from '../../../../node/services/declaration.ts'
import {
  addressNeedsKernel,
  directoryOption,
  ipAddress,
  kernelKeys,
  portOption,
  timeOption,
} from '../../../../node/services/options.ts'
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
            'Directory that "putnext ca init" created, relative to this file. The CA keeps its state there',
          ),
          certificate: file("The CA's certificate, as a path or PEM text (DIRECTORY/authority.crt)"),
          key: file("The CA's private key, as a path or PEM text (DIRECTORY/authority.key)"),
          port: portOption(AUTHORITY_PORT, `TCP port (${AUTHORITY_PORT})`),
          lifetime: timeOption('1d', '5s', '398d', 'Lifetime of a certificate'),
          refresh: timeOption(
            '1min',
            '1s',
            '1d',
            'Maximum interval at which nodes fetch the revocation list',
          ),
          names: v.pipe(
            v.optional(
              v.array(v.pipe(v.string(PATTERN), v.check(isNamePattern, PATTERN)), 'must be a list'),
              [],
            ),
            v.description(
              'Names for which ACME clients can get a certificate without a join code (none). Each entry ' +
                'is a NAME, *.DOMAIN, an address or a prefix',
            ),
          ),
          httpPort: portOption(80, 'Port from which the CA fetches the http-01 challenge (80)'),
          nameServers: v.pipe(
            v.optional(v.array(ipAddress, 'must be a list of addresses'), []),
            v.description(
              'DNS servers for the dns-01 challenge. Without this option, that challenge is disabled',
            ),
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
    'A certificate authority (CA) for nodes and for ACME clients such as certbot. Example: {directory: PATH, port: ' +
      `${AUTHORITY_PORT}}. The node needs the setting trust`,
  ),
)

export const authority = declareClusterService({
  grants: 'control',
  openBecause: 'It gives a certificate only for a join code, a password or a valid certificate',
  precedesCentre: true,
  uses: () => ['store'],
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
      health: () => service.health(),
      close,
      abandon: () => void close().catch(() => {}),
    }
  },
})

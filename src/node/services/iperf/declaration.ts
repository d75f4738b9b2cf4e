/** Declares the service `iperf`: a server that iperf3 measures against. */

import * as v from 'valibot'
import { admitsPlainText } from '../../../stack/transport/trust.ts'
import { declareService, onTcp, type RunningService } from '../declaration.ts'
import {
  addressNeedsKernel,
  type KernelBinding,
  kernelBindingOf,
  kernelKeys,
  portOption,
} from '../options.ts'

export const IPERF_PORT = 5_201

/** Just the port, or an object if there are more options. */
type IperfConfig = number | (KernelBinding & { readonly port: number })

export const iperfPort = (config: IperfConfig): number => (typeof config === 'number' ? config : config.port)

const options = v.pipe(
  v.optional(
    v.union(
      [v.boolean(), v.strictObject({ port: portOption(IPERF_PORT, 'TCP port'), ...kernelKeys })],
      'must be true, false, or {port: N}',
    ),
    false,
  ),
  v.transform((value): IperfConfig | null => {
    if (typeof value === 'boolean') return value ? IPERF_PORT : null
    return Object.keys(kernelBindingOf(value)).length === 0 ? value.port : value
  }),
  v.description(`An iperf3 server. Write true for port ${IPERF_PORT}, or {port: N}`),
)

export const iperf = declareService({
  grants: 'answers',
  sharesProcess: true,
  options,
  belongsToNetwork: true,
  ports: given => onTcp({ port: iperfPort(given) }),
  usesUdpToo: true,
  // iperf3 has no TLS.
  underTrust: { ports: given => [{ protocol: 'tcp', port: iperfPort(given), plain: true }] },
  check: addressNeedsKernel,
  async start(given, { host, warn }): Promise<RunningService> {
    if (!admitsPlainText(host.runtime, 'iperf')) {
      warn(
        'iperf.closed',
        'iperf3 has no TLS, so its port stays closed; to open it: trust: {allow: {iperf: [anyone]}}',
      )
      return {}
    }
    const { IperfServer, iperfServices } = await import('./server.ts')
    const { TcpNetwork } = await import('./tcp-network.ts')
    const network = new TcpNetwork(host.runtime)
    const server = await IperfServer.start({
      network,
      port: iperfPort(given),
      intervalSeconds: 1,
      reportLimit: warn,
      report: line => {
        if (line.kind === 'failed') warn('iperf.failed', line.reason)
      },
    }).catch(error => {
      network.close()
      throw error
    })
    iperfServices.set(host.runtime, server)
    return {
      get counters() {
        return server.counters
      },
      release() {
        if (iperfServices.get(host.runtime) === server) iperfServices.delete(host.runtime)
        server.close()
        network.close()
      },
    }
  },
})

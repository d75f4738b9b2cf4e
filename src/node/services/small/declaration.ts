/** Declares the services `echo`, `discard` and `chargen`. */

import * as v from 'valibot'
import { admitsPlainText } from '../../../stack/transport/trust.ts'
import { declareService } from '../declaration.ts'
import {
  addressNeedsKernel,
  type KernelBinding,
  kernelBindingOf,
  kernelKeys,
  portNumber,
  portOption,
} from '../options.ts'
import { SmallServices } from './small-services.ts'
import { StreamServices } from './stream-services.ts'

/** A service's UDP and TCP ports; null disables that transport. */
export interface ServicePorts extends KernelBinding {
  readonly udp: number | null
  readonly tcp: number | null
}

const NO_PORTS: ServicePorts = { udp: null, tcp: null }

const oneProtocol = v.pipe(
  v.optional(v.union([v.boolean(), portNumber], 'must be true, false, or a port'), false),
  v.description('Port number for this protocol, or true for the standard port'),
)

/** Options of a small service, which runs on UDP and TCP as in inetd, or on only one of them. */
const smallService = (standard: number) =>
  v.pipe(
    v.optional(
      v.union(
        [
          v.boolean(),
          v.strictObject({ port: portOption(standard, 'UDP and TCP port'), ...kernelKeys }),
          v.strictObject({ udp: oneProtocol, tcp: oneProtocol, ...kernelKeys }),
        ],
        'must be true, false, {port: N}, or {udp: N, tcp: N}',
      ),
      false,
    ),
    v.transform((value): ServicePorts => {
      if (value === false) return NO_PORTS
      if (value === true) return { udp: standard, tcp: standard }
      if ('port' in value) return { udp: value.port, tcp: value.port, ...kernelBindingOf(value) }
      const own = (port: number | boolean): number | null =>
        port === true ? standard : port === false ? null : port
      return { udp: own(value.udp), tcp: own(value.tcp), ...kernelBindingOf(value) }
    }),
    v.description(
      `Write true for UDP and TCP port ${standard}, {port: N} for another port, or {udp: N, tcp: N} for separate ports`,
    ),
  )

const portsOf = (given: ServicePorts) =>
  (['udp', 'tcp'] as const).flatMap(protocol =>
    given[protocol] === null ? [] : [{ protocol, port: given[protocol] }],
  )

const common = {
  grants: 'answers' as const,
  ports: portsOf,
  belongsToNetwork: true,
  sharesProcess: true,
  check: addressNeedsKernel,
  processors: () => 'all' as const,
}

const optionsOnly = (standard: number) =>
  declareService({ options: smallService(standard), ...common, start: () => ({}) })

export const echo = optionsOnly(7)
export const discard = optionsOnly(9)

/** This declaration starts all three services, since they share counters and limits. */
export const chargen = declareService({
  options: smallService(19),
  ...common,
  errorRate: {
    done: [
      'echo-answered',
      'discarded',
      'chargen-answered',
      'tcp-echo-accepted',
      'tcp-discard-accepted',
      'tcp-chargen-accepted',
    ],
    failed: ['refused-full', 'no-buffers', 'tcp-refused-full', 'tcp-no-buffers'],
  },
  start(given, { host: { runtime }, find }) {
    const on = (protocol: 'udp' | 'tcp', own: ServicePorts) => {
      const portOf = (name: string, ports: ServicePorts): number | null =>
        protocol === 'tcp' || admitsPlainText(runtime, name) ? ports[protocol] : null
      return {
        echo: portOf('echo', find(echo)?.options ?? NO_PORTS),
        discard: portOf('discard', find(discard)?.options ?? NO_PORTS),
        chargen: portOf('chargen', own),
      }
    }
    let datagrams = new SmallServices(runtime, on('udp', given))
    try {
      const streams = new StreamServices(runtime, on('tcp', given))
      return {
        get counters() {
          return { ...datagrams.counters, ...streams.counters }
        },
        moveTo(own: ServicePorts) {
          const { counters } = datagrams
          datagrams.close()
          datagrams = new SmallServices(runtime, on('udp', own))
          Object.assign(datagrams.counters, counters)
          streams.moveTo(on('tcp', own))
        },
        release() {
          streams.close()
          datagrams.close()
        },
      }
    } catch (error) {
      datagrams.close()
      throw error
    }
  },
  change: (given, running) => running.moveTo(given),
})

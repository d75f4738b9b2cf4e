/** POST /iperf: a throughput test on the node's own stack, within its process, so that nothing but the stack is measured. */

import { StackError } from '../../stack/base/errors.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { congestionControlsOf, findControl } from '../../stack/transport/congestion/controls.ts'
import { portInUse } from '../network/port-in-use.ts'
import { runClient } from '../services/iperf/client.ts'
import { DATAGRAM_HEADER_BYTES } from '../services/iperf/datagram-header.ts'
import { SECONDS_MAX } from '../services/iperf/limits.ts'
import type { EndLine, IperfLine } from '../services/iperf/lines.ts'
import {
  DATAGRAM_BYTES_MAX,
  TCP_BLOCK_BYTES,
  TEST_SECONDS,
  type TestParameters,
  UDP_BITS_PER_SECOND,
} from '../services/iperf/parameters.ts'
import { IperfServer } from '../services/iperf/server.ts'
import { TcpNetwork } from '../services/iperf/tcp-network.ts'
import type { ControlContext } from './context.ts'
import type { IperfRequest } from './requests.ts'

export async function postIperf({ node, body, response, signal }: ControlContext): Promise<void> {
  const request = body as IperfRequest
  const network = new TcpNetwork(node.runtime, request.transport)
  // Send the headers with the first line, so that a test that fails to start can still get an error status.
  const report = (line: IperfLine): void => {
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/x-ndjson' })
    if (!response.destroyed) response.write(`${JSON.stringify(line)}\n`)
  }
  try {
    if (request.role === 'client') {
      const { address, port, intervalSeconds, timeoutMs } = request
      const parameters = testParameters(request)
      const warningsOf = watchEcn(node.runtime)
      const withWarnings = (line: IperfLine): void =>
        report(line.kind === 'end' ? { ...line, warnings: warningsOf(line) } : line)
      await runClient(
        { network, address, port, parameters, intervalSeconds, timeoutMs, report: withWarnings },
        signal,
      )
    } else await serve(network, request, signal, report)
  } catch (error) {
    throw request.role === 'server'
      ? portInUse(node.features, error, 'tcp', request.port, node.config.services)
      : error
  } finally {
    network.close()
  }
}

async function serve(
  network: TcpNetwork,
  request: Extract<IperfRequest, { role: 'server' }>,
  signal: AbortSignal,
  report: (line: IperfLine) => void,
): Promise<void> {
  const { port, address, intervalSeconds, once } = request
  await new Promise<void>((resolve, reject) => {
    const endpoint = address === undefined ? { port } : { port, address }
    IperfServer.start({ network, ...endpoint, intervalSeconds, once, report, onClosed: resolve }).then(
      server => {
        const stop = (): void => server.close()
        signal.addEventListener('abort', stop, { once: true })
        if (signal.aborted) stop()
      },
      reject,
    )
  })
}

/** @throws StackError `ERR_BAD_ARGUMENT` if more than one end condition is given */
function testParameters(request: Extract<IperfRequest, { role: 'client' }>): TestParameters {
  const { seconds, bytes, blocks, protocol } = request
  const isUdp = protocol === 'udp'
  const blockBytes = request.blockBytes ?? (isUdp ? 0 : TCP_BLOCK_BYTES)
  const isExplicit = request.blockBytes !== undefined
  if (isUdp && isExplicit && (blockBytes < DATAGRAM_HEADER_BYTES || blockBytes > DATAGRAM_BYTES_MAX))
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `a datagram has ${DATAGRAM_HEADER_BYTES} to ${DATAGRAM_BYTES_MAX} bytes`,
    )
  const ends = [seconds, bytes, blocks].filter(value => value !== undefined && value > 0)
  if (ends.length > 1) throw new StackError('ERR_BAD_ARGUMENT', 'give one of seconds, bytes and blocks')
  return {
    protocol,
    direction: request.direction,
    parallel: request.parallel,
    seconds: bytes === undefined && blocks === undefined ? Math.min(seconds ?? TEST_SECONDS, SECONDS_MAX) : 0,
    bytes: bytes ?? 0,
    blocks: blocks ?? 0,
    omitSeconds: request.omitSeconds,
    blockBytes,
    bitsPerSecond: request.bitsPerSecond ?? (isUdp ? UDP_BITS_PER_SECOND : 0),
    pacedBitsPerSecond: request.pacedBitsPerSecond,
    trafficClass: request.trafficClass,
    wantsServerOutput: request.wantsServerOutput,
    noDelay: request.noDelay,
    congestion: request.congestion,
    maxSegment: request.maxSegment,
    windowBytes: request.windowBytes,
    wideCounters: false,
  }
}

/**
 * Finds out whether the congestion control of a client's test had the ECN that it needs.
 * Call this before the test. @returns a function that gives the warnings for its end
 */
export function watchEcn(runtime: Runtime): (end: EndLine) => string[] {
  const missing = () =>
    runtime.deviations.read().deviations.filter(({ kind }) => kind === 'skipped' || kind === 'late')
  const before = new Map(missing().map(({ kind, place, count }) => [`${kind} ${place}`, count]))
  return ({ streams, congestion: { own, remote } }) => {
    const controls = congestionControlsOf(runtime)
    const control = findControl(own, controls)
    if (control === undefined || !streams.some(({ sending }) => sending)) return []
    const found = missing().find(
      ({ kind, place, count }) => place === `tcp/${control.name}` && count !== before.get(`${kind} ${place}`),
    )
    if (found !== undefined) return [`the test was ${found.text}; ${found.remedy}`]
    if (!control.exactEcn || remote === '' || findControl(remote, controls)?.exactEcn) return []
    return [
      `${control.name} needs a receiver that echoes each ECN mark, but the server used ${remote}; give the server this control too`,
    ]
  }
}

/** The options of the events `ping` and `iperf`. */

import { parseBytes } from '../../../stack/base/text/size.ts'
import { parseRate, parseTimeMs } from '../../../stack/base/text/units.ts'
import { type LabEvent, nodeOf, type Topology } from '../../topology/topology.ts'
import { nodesIn } from './workload-pairs.ts'

/** Range of a connection's buffers, in bytes. */
const WINDOW_BYTES_MIN = 4_096
const WINDOW_BYTES_MAX = 64 * 1024 * 1024

/** Longest wait for the answer to a ping, in ms. */
const PING_TIMEOUT_MS_MAX = 60_000

/** @throws RangeError */
export function checkPing({ options: { timeout = '1s' } }: LabEvent): void {
  if (!(parseTimeMs(timeout) >= 1 && parseTimeMs(timeout) <= PING_TIMEOUT_MS_MAX))
    throw new RangeError(`ping: "${timeout}" is not a time from 1ms to 1min: write "timeout=5s"`)
}

/** @throws RangeError for options that are malformed, or that do not go together */
export function checkIperf({ options, targets, forMs }: LabEvent, topology: Topology): void {
  const { rate, window, udp, transport } = options
  if (forMs === 0) throw new RangeError('iperf: a test needs some time: write "for=10s"')
  if (rate !== undefined && !(parseRate(rate) >= 1))
    throw new RangeError(`iperf: "${rate}" is not a rate: write "rate=2mbit"`)
  if (
    window !== undefined &&
    !(parseBytes(window) >= WINDOW_BYTES_MIN && parseBytes(window) <= WINDOW_BYTES_MAX)
  )
    throw new RangeError(`iperf: "${window}" is not a size from 4KiB to 64MiB: write "window=64KiB"`)
  if (udp === 'yes') {
    const idle = ['congestion', 'window', 'transport'].find(key => key in options)
    if (idle !== undefined)
      throw new RangeError(`iperf: "${idle}" has no effect on UDP; leave one of them out`)
    if (rate === undefined) throw new RangeError('iperf: UDP needs a sending rate: add "rate=2mbit"')
  }
  const host = targets.flatMap(nodesIn).find(name => nodeOf(topology, name).kind === 'linux')
  if (host !== undefined && transport !== undefined && transport !== 'tcp')
    throw new RangeError(
      `iperf: ${host} is a kernel host, and only a stack runs the transport "${transport}"`,
    )
}

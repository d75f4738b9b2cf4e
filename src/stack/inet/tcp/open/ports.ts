/**
 * Chooses the local port of an active open by the double hash of RFC 6056 §3.3.4. Without the secret keys, the ports
 * used for one destination reveal nothing about those used for another. A port is reused only after a long time.
 */
import { isInShare } from '../../../transport/port-share.ts'
import type { Tcp } from '../tcp.ts'

/**
 * Maximum random increment of a port counter, so that a peer cannot count our connections to other peers on that
 * counter.
 */
const STEP_MAX = 8

const FOR_PORT_OFFSET = 18
const FOR_PORT_COUNTER = 19

/**
 * Finds a local port that has no listener and makes the tuple unique. The arguments are remote words, local words,
 * remote port.
 * @returns 0 if there is none
 */
export function choosePort(
  tcp: Tcp,
  r0: number,
  r1: number,
  r2: number,
  r3: number,
  l0: number,
  l1: number,
  l2: number,
  l3: number,
  remotePort: number,
): number {
  const { keys, portCounters, settings } = tcp
  const count = settings.portLast - settings.portFirst + 1
  const offset = keys.hash3(FOR_PORT_OFFSET, r0, r1, r2, r3, l0, l1, l2, l3, remotePort, 0, 0) >>> 0
  const cell =
    keys.hash3(FOR_PORT_COUNTER, r0, r1, r2, r3, l0, l1, l2, l3, remotePort, 0, 0) & (portCounters.length - 1)
  portCounters[cell]! += 1 + tcp.random.below(STEP_MAX)
  const start = (offset + (portCounters[cell]! >>> 0)) % count
  for (let i = 0; i < count; i++) {
    const port = settings.portFirst + ((start + i) % count)
    // A connection to a closed port of this host must be refused, and not meet itself.
    if (port === remotePort && r0 === l0 && r1 === l1 && r2 === l2 && r3 === l3) continue
    if (isFree(tcp, r0, r1, r2, r3, l0, l1, l2, l3, (port << 16) | remotePort, port)) {
      portCounters[cell]! += i
      return port
    }
  }
  return 0
}

function isFree(
  tcp: Tcp,
  r0: number,
  r1: number,
  r2: number,
  r3: number,
  l0: number,
  l1: number,
  l2: number,
  l3: number,
  ports: number,
  port: number,
): boolean {
  return (
    isInShare(tcp.portShare, port) &&
    tcp.connections.findTuple(r0, r1, r2, r3, l0, l1, l2, l3, ports) === null &&
    !tcp.listeners.has(port) &&
    tcp.timeWait.findTuple(r0, r1, r2, r3, l0, l1, l2, l3, ports) < 0 &&
    tcp.halfOpen.findTuple(r0, r1, r2, r3, l0, l1, l2, l3, ports) < 0
  )
}

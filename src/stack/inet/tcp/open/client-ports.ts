/** Linux lets no socket bind a port that it chose for a connection, until that connection has left TIME-WAIT. */

import { ACCEPT_ANY, ACCEPT_EXACT } from '../../../transport/reuse-port.ts'
import type { ClientPorts, Tcp } from '../tcp.ts'

type Tuple = Parameters<Tcp['connections']['findTuple']>

export function makeClientPorts(tcp: Tcp): ClientPorts {
  /** The latest connection from each port. */
  const latest = new Map<number, { family: number; tuple: Tuple }>()
  return {
    add({ family, remote0, remote1, remote2, remote3, local0, local1, local2, local3, ports }) {
      const tuple: Tuple = [remote0, remote1, remote2, remote3, local0, local1, local2, local3, ports]
      latest.set(ports >>> 16, { family, tuple })
    },
    holds({ port, accept4, accept6, local0, local1, local2, local3 }) {
      const last = latest.get(port)
      if (last === undefined) return false
      const { family, tuple } = last
      if (tcp.connections.findTuple(...tuple) === null && tcp.timeWait.findTuple(...tuple) < 0) {
        latest.delete(port)
        return false
      }
      const accept = family === 4 ? accept4 : accept6
      const isSame = [local0, local1, local2, local3].every((word, i) => word === tuple[4 + i])
      return accept === ACCEPT_ANY || (accept === ACCEPT_EXACT && isSame)
    },
  }
}

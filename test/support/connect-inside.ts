/** A connection of the kernel's from another network namespace, for a test that stays in its own. */
import { connect, type Socket } from 'node:net'
import { insideNamespace, netnsPath } from '../../src/stack/host/namespace.ts'
import type { Shim } from '../../src/stack/host/shim.ts'

/** Node makes the socket when the lookup answers, which this one does before the thread leaves the namespace. */
export const connectInside = (shim: Shim, netns: string, address: string, port: number): Socket =>
  insideNamespace(shim, netnsPath(netns), () =>
    connect({
      ...{ host: 'inside.invalid', port, autoSelectFamily: false },
      lookup: (_name, _options, callback) => callback(null, address, 4),
    }),
  )

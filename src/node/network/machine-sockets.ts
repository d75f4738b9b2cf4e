/** The kernel's sockets and the host's resolver, for calls that cannot go through a node's own stack. */
import { lookup } from 'node:dns/promises'
import { kernelHost } from '../../stack/kernel/host.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'

const ARENA_BYTES = 8 * 1024 * 1024

/** @param owner - the sockets are closed when this runtime ends */
export function machineSockets(owner?: Runtime): SocketHost & AsyncDisposable {
  const host = kernelHost({ arenaBytes: ARENA_BYTES })
  owner?.ends.add(() => void host.close())
  return {
    runtime: host.runtime,
    findName: (name, family) =>
      lookup(name, { family, all: true }).then(
        found => found.map(({ address }) => address),
        () => [],
      ),
    [Symbol.asyncDispose]: () => host.close(),
  }
}

/** Lets the gates of a stack's servers tell the users of this machine apart. */
import { callingUser, relayedClient } from '../host/local-user.ts'
import { type CallEnds, kernelUsers } from '../socket/caller-gate.ts'
import type { Runtime } from '../streams/runtime.ts'
import { callsOfStack } from '../transport/kernel-ports.ts'
import { KernelConnection } from './connection.ts'
import { KernelEndpoint } from './endpoint.ts'

/** A connection that has lost its stream may have been one of the kernel. */
const isKernelConnection = ({ stream }: CallEnds): boolean =>
  stream === null ||
  stream.driverState instanceof KernelConnection ||
  stream.driverState instanceof KernelEndpoint

export function checkUsersOn(runtime: Runtime): void {
  kernelUsers.set(runtime, {
    relayedFor: ends =>
      ends.protocol === 'tcp' && isKernelConnection(ends) ? relayedClient(ends.remote, ends.local) : null,
    userOf(ends) {
      if (!isKernelConnection(ends)) return null
      const { protocol, remote, local } = ends
      // The stack calls from an address that the kernel has too, but with no socket whose user the kernel could name.
      if (protocol === 'tcp' && callsOfStack.get(runtime)?.(remote, local) === true) return 'own'
      return callingUser(protocol, remote, local)
    },
  })
}

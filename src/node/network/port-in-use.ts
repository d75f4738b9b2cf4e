/** The error for a port in use, worded the same by every command that listens. */
import { StackError } from '../../stack/base/errors.ts'
import { type ServicesConfig, serviceEndpoints } from '../config/services.ts'
import type { Features } from '../features.ts'

/**
 * @param error - the error from listening
 * @returns an error that names the port, and the node's own service if one uses it; any other error unchanged
 */
export function portInUse(
  features: Features,
  error: unknown,
  protocol: 'tcp' | 'udp',
  port: number,
  services: ServicesConfig,
): unknown {
  if (!(error instanceof StackError) || error.code !== 'ERR_ADDR_IN_USE') return error
  const own = serviceEndpoints(features, services).find(
    endpoint => endpoint.protocol === protocol && endpoint.port === port,
  )
  const holder = own === undefined ? '' : `the node's own service ${own.service} has it: `
  return new StackError(error.code, `${protocol.toUpperCase()} port ${port} is in use on this node`, {
    cause: error,
    hint: `${holder}choose another port; "putnext plumb NODE --all" shows the listeners`,
  })
}

/** The error for a service with `kernel: true`, whose port belongs to the machine. */
export function hostPortInUse(cause: unknown, protocol: 'tcp' | 'udp', port: number): StackError {
  return new StackError(
    'ERR_ADDR_IN_USE',
    `${protocol.toUpperCase()} port ${port} of this machine is in use`,
    {
      cause,
      hint: `a service with "kernel: true" needs it: give the service another port, or stop the process that "ss -lnp${protocol[0]} sport = :${port}" shows`,
    },
  )
}

/** Rewords the kernel's own error for a port in use, which services that wait for their port pass on. */
export function rethrowKernelError(error: unknown): never {
  const { code, syscall, port } = ((error as Error | null)?.cause ?? {}) as NodeJS.ErrnoException & {
    port?: number
  }
  const isKernels = error instanceof StackError && error.hint === undefined && code === 'EADDRINUSE'
  throw isKernels && port !== undefined
    ? hostPortInUse(error, syscall === 'bind' ? 'udp' : 'tcp', port)
    : error
}

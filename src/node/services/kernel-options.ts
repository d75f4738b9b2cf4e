/** The options that make a service listen on the kernel's sockets instead of the node's. */

import * as v from 'valibot'
import type { OptionProblem } from './declaration.ts'
import { ipAddress } from './options.ts'

export interface KernelPlace {
  readonly kernel?: boolean | undefined
  readonly address?: string | undefined
}

/** Default address: loopback, so that nothing is exposed to other machines unless configured. */
export const KERNEL_ADDRESS = '127.0.0.1'

/** The `kernel` option, for a service that has its own `address` option. */
export const kernel = v.pipe(
  v.optional(v.boolean()),
  v.description(
    "Listen on a kernel socket instead of the node's stack (false). The option address then defaults to " +
      KERNEL_ADDRESS,
  ),
)

export const kernelKeys = {
  kernel,
  address: v.pipe(
    v.optional(ipAddress),
    v.description(
      `Host address to listen on if kernel is true (${KERNEL_ADDRESS}). Use 0.0.0.0 or :: for all addresses`,
    ),
  ),
}

/** Extracts the `kernel` and `address` options, if given, from any form of a service's options. */
export function kernelPlaceOf(options: unknown): KernelPlace {
  const { kernel, address } = (options ?? {}) as KernelPlace
  return { ...(kernel === undefined ? {} : { kernel }), ...(address === undefined ? {} : { address }) }
}

/** Where a service listens on the kernel's sockets; null if it does not. */
export function kernelAddressOf(options: unknown): string | null {
  const { kernel, address = KERNEL_ADDRESS } = kernelPlaceOf(options)
  return kernel === true ? address : null
}

/** The `check` of a service with {@link kernelKeys}. */
export function addressNeedsKernel(options: unknown): OptionProblem | null {
  const { kernel, address } = kernelPlaceOf(options)
  if (kernel === true || address === undefined) return null
  return {
    key: 'address',
    message: 'on the node it listens on all addresses: add {kernel: true}, or leave this out',
  }
}

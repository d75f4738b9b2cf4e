/** The keys by which a service listens on the kernel's sockets instead of the node's. */

import * as v from 'valibot'
import type { OptionProblem } from './declaration.ts'
import { ipAddress } from './options.ts'

export interface KernelPlace {
  readonly kernel?: boolean | undefined
  readonly address?: string | undefined
}

/** Nothing is offered to other machines unless the configuration says so. */
export const KERNEL_ADDRESS = '127.0.0.1'

/** For a service that has an `address` of its own. */
export const kernel = v.pipe(
  v.optional(v.boolean()),
  v.description(`Listen on the kernel's sockets, at address (${KERNEL_ADDRESS})`),
)

export const kernelKeys = {
  kernel,
  address: v.pipe(
    v.optional(ipAddress),
    v.description(`With kernel: an address of this machine (${KERNEL_ADDRESS}); 0.0.0.0 or :: for all`),
  ),
}

/** The keys that were given, of a service's options in any of their forms. */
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

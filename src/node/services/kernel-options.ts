/**
 * The options that make a service listen on the kernel's sockets instead of the node's.
 *
 * A store, a centre and a state machine listen on the node's stack as well. With an `address` other than 0.0.0.0 or ::,
 * they keep to the node's own 127.0.0.1 there. Members call each other over links, so a member with links cannot have
 * such an address. `nfs` does not register with the node's rpcbind, so its clients need its port.
 */

import * as v from 'valibot'
import type { NodeOutline, OptionProblem } from './declaration.ts'
import { ipAddress } from './options.ts'

export interface KernelBinding {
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
      `Host address to listen on if kernel is true (${KERNEL_ADDRESS}). Use 0.0.0.0 or :: for all addresses. Any other closes the node's links`,
    ),
  ),
}

/** Extracts the `kernel` and `address` options, if given, from any form of a service's options. */
export function kernelBindingOf(options: unknown): KernelBinding {
  const { kernel, address } = (options ?? {}) as KernelBinding
  return { ...(kernel === undefined ? {} : { kernel }), ...(address === undefined ? {} : { address }) }
}

/** Where a service listens on the kernel's sockets; null if it does not. */
export function kernelAddressOf(options: unknown): string | null {
  const { kernel, address = KERNEL_ADDRESS } = kernelBindingOf(options)
  return kernel === true ? address : null
}

/** The `check` of a service with {@link kernelKeys}. */
export function addressNeedsKernel(options: unknown): OptionProblem | null {
  const { kernel, address } = kernelBindingOf(options)
  if (kernel === true || address === undefined) return null
  return {
    key: 'address',
    message: 'on the node it listens on all addresses: add {kernel: true}, or leave this out',
  }
}

/**
 * The address on the node's own stack of a service that has `listenAgain`. One that was given an address of the kernel
 * keeps to the node's loopback, where commands and the node's other services reach it.
 * @returns undefined for all addresses
 */
export function stackAddressOf(options: unknown): string | undefined {
  const { kernel, address = '::' } = kernelBindingOf(options)
  return kernel === true && address !== '::' && address !== '0.0.0.0' ? '127.0.0.1' : undefined
}

/** The `check` of a member of a group, whose other members call it over the node's links. */
export function addressHidesMember(options: unknown, node: NodeOutline): OptionProblem | null {
  const hasLinks = 'links' in node && Array.isArray(node.links) && node.links.length > 0
  if (!hasLinks || stackAddressOf(options) === undefined) return null
  return {
    key: 'address',
    message:
      "closes the node's links, over which the other members call: leave this out to listen on them and on the " +
      `kernel's ${KERNEL_ADDRESS}, or write {address: 0.0.0.0}`,
  }
}

/// <reference types="node" preserve="true" />
/**
 * `putnext/kernel` opens the kernel's sockets through an object that you use in place of a node. It works on every
 * platform that Node.js supports.
 */

export { type KernelHost, type KernelHostOptions, kernelHost } from './host.ts'
export type { KernelCounters } from './sockets.ts'

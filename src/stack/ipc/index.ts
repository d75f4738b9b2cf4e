/// <reference types="node" preserve="true" />
/**
 * `putnext/ipc` lets a program use a node in another process. It needs Linux and the native addon. See
 * docs/guides/sockets.md.
 */

export { attach } from './client.ts'
export type { AttachOptions, IpcClient, PortCounters } from './interface.ts'

/** The kernel's sockets, for the services of a node. */
export { KernelListening } from './listening.ts'
export type { SocketLoop } from './loop.ts'
export { KernelSockets } from './sockets.ts'
export { tcpDriver } from './tcp-driver.ts'
export { udpDriver } from './udp-driver.ts'

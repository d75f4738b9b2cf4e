/** The client and the server of iperf3. */
export { runClient } from './client.ts'
export type { DatagramFigures } from './datagram-header.ts'
export { IPERF_PORT, iperfPort } from './declaration.ts'
export type { EndLine, IntervalLine, IperfLine, StartLine } from './lines.ts'
export { TCP_BLOCK_BYTES, type TestParameters } from './parameters.ts'
export { IperfServer } from './server.ts'
export { TcpNetwork } from './tcp-network.ts'
export { TIMELESS_BITS_PER_SECOND } from './traffic.ts'

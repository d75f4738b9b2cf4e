/** The contents of `putnext/gateway`. */
export type { GatewayCall } from './decide.ts'
export type { GatewayFault } from './fault-options.ts'
export type { PublishedPort } from './published-port.ts'
export type { NetworkRunOptions, NetworkRunResult } from './run.ts'
export { type GuestNetwork, type GuestNetworkOptions, startNetwork } from './start-network.ts'
export type { ConnectAnswer, ConnectFunction, GatewayLimits, NamedFlow } from './types.ts'

/// <reference types="node" preserve="true" />

import './with-parts.ts'

export type { GatewayCall } from './node/gateway/decide.ts'
export type { GatewayFault } from './node/gateway/fault-options.ts'
export type { PublishedPort } from './node/gateway/published-port.ts'
export type { NetworkRunOptions, NetworkRunResult } from './node/gateway/run.ts'
export { type GuestNetwork, type GuestNetworkOptions, startNetwork } from './node/gateway/start-network.ts'
export type { ConnectAnswer, ConnectFunction, GatewayLimits, NamedFlow } from './node/gateway/types.ts'
export type { GuestExit, GuestProgram } from './stack/host/guest.ts'

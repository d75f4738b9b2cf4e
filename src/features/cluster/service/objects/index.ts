/// <reference types="node" preserve="true" />
/**
 * `putnext/objects` provides references to objects on other nodes, and services that move between nodes. See
 * docs/distributed/cluster-services.md#move-a-service.
 */

export { callByName } from '../moving/follow.ts'
export { HostedService, type HostOptions } from '../moving/hosted-service.ts'
export { listServices, moveService, type ServiceView } from '../moving/move.ts'
export type { ServiceContext, ServiceModule, StartedService } from '../moving/service.ts'
export { Objects, type ObjectsOptions } from './objects.ts'
export type { RemoteObject } from './remote-object.ts'

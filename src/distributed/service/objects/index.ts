/// <reference types="node" preserve="true" />
export {
  callByName,
  HostedService,
  type HostOptions,
  type ServiceContext,
  type ServiceModule,
  type StartedService,
} from '../moving/hosting.ts'
export { listServices, moveService, type ServiceView } from '../moving/move.ts'
export { Objects, type ObjectsOptions } from './objects.ts'
export type { RemoteObject } from './remote-object.ts'

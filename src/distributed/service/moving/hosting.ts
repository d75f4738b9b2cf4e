/** A service that can move: to host it, and to follow it. */
export { callByName } from './follow.ts'
export { HostedService, type HostOptions } from './hosted-service.ts'
export type { ServiceContext, ServiceModule, StartedService } from './service.ts'

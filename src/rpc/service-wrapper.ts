/** Lets a node put its own code around the services of all its servers, as its audit log does. */
import type { Runtime } from '../streams/runtime.ts'
import type { RpcService } from './stub-types.ts'

type ServiceWrapper = (service: RpcService) => RpcService

const wrappers = new WeakMap<Runtime, ServiceWrapper>()

/** Applies to services that are added from now on. */
export function setServiceWrapper(runtime: Runtime, wrap: ServiceWrapper): void {
  wrappers.set(runtime, wrap)
}

export const wrapped = (runtime: Runtime, service: RpcService): RpcService =>
  wrappers.get(runtime)?.(service) ?? service

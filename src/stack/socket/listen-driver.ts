/** Redirects servers on chosen ports to a driver other than `tcp` or `udp`, transparently. */
import type { AnyDriver } from '../streams/module.ts'
import type { Runtime } from '../streams/runtime.ts'

export interface ListenDriver {
  readonly driver: AnyDriver
  readonly address: string
}

type Protocol = 'tcp' | 'udp'

const drivers = new WeakMap<Runtime, Map<string, ListenDriver>>()

/** Makes servers that open this port from now on use the driver and address in `to`. */
export function setListenDriver(runtime: Runtime, protocol: Protocol, port: number, to: ListenDriver): void {
  drivers.getOrInsert(runtime, new Map()).set(`${protocol} ${port}`, to)
}

/** @returns null to use the runtime's own driver: the port is not redirected, or the server has a different address */
export function listenDriver(
  runtime: Runtime,
  protocol: Protocol,
  endpoint: { readonly address?: string; readonly port?: number } | undefined,
): ListenDriver | null {
  const found = drivers.get(runtime)?.get(`${protocol} ${endpoint?.port}`)
  return found !== undefined && [undefined, '::', found.address].includes(endpoint?.address) ? found : null
}

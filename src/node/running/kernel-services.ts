/**
 * Services with `kernel: true`. The kernel's sockets become drivers in the node's own runtime, and these services'
 * ports are opened on them. So a service runs the same code either way, and sees its clients' real addresses.
 */

import { StackError } from '../../stack/base/errors.ts'
import { KernelListening } from '../../stack/kernel/listening.ts'
import type { SocketLoop } from '../../stack/kernel/loop.ts'
import { KernelSockets } from '../../stack/kernel/sockets.ts'
import { tcpDriver } from '../../stack/kernel/tcp-driver.ts'
import { udpDriver } from '../../stack/kernel/udp-driver.ts'
import { checkUsersOn } from '../../stack/kernel/users.ts'
import { HostMachine } from '../../stack/machine/host.ts'
import { type Machine, turnOf } from '../../stack/machine/machine.ts'
import { setListenDriver } from '../../stack/socket/listen-driver.ts'
import { type AnyDriver, builtIn } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { kernelPorts } from '../../stack/transport/kernel-ports.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import type { NodeConfig } from '../config/config.ts'
import { type PlacedService, portsOf, serviceInstances } from '../config/services.ts'
import type { Features } from '../features.ts'
import { hostPortInUse, rethrowKernelError } from '../network/port-in-use.ts'
import { kernelAddressOf } from '../services/options.ts'
import type { RunningServices } from './running-services.ts'

/** A socket loop with empty hooks, because a node's loop wakes by itself when a callback queues work. */
const makeSocketLoop = (runtime: Runtime): SocketLoop => ({
  runtime,
  enter() {},
  leave() {},
  within: action => action(),
  gathers: gatherer => queueMicrotask(() => gatherer.flush()),
})

export class KernelServices {
  /** For errors from the start of the services. */
  readonly rethrow = rethrowKernelError
  private readonly sockets: KernelSockets
  private readonly drivers: Readonly<Record<'tcp' | 'udp', AnyDriver>>
  private readonly machine: Machine
  private readonly hasTrust: boolean
  private readonly services: readonly PlacedService[]

  /** Create it before the services start. @throws StackError `ERR_NOT_SUPPORTED` in a simulation */
  constructor(features: Features, runtime: Runtime, machine: Machine, { services }: NodeConfig) {
    if (!(machine instanceof HostMachine))
      throw new StackError('ERR_NOT_SUPPORTED', "a simulated node has no kernel's sockets", {
        hint: 'leave out "kernel: true"',
      })
    this.machine = machine
    this.hasTrust = trustOf(runtime) !== null
    this.services = serviceInstances(features, services).filter(
      ({ entry }) => kernelAddressOf(entry) !== null,
    )
    this.sockets = new KernelSockets(makeSocketLoop(runtime))
    checkUsersOn(runtime)
    this.drivers = {
      tcp: builtIn({ ...tcpDriver(this.sockets), name: 'kernel-tcp', isSocket: false }),
      udp: builtIn({ ...udpDriver(this.sockets), name: 'kernel-udp', isSocket: false }),
    }
    for (const service of this.services)
      if (service.info.listenAgain === undefined) this.routeToKernel(service)
  }

  private routeToKernel({ info, options, entry }: PlacedService): void {
    const address = kernelAddressOf(entry)!
    for (const { protocol, port } of portsOf(info, options, this.hasTrust))
      for (const each of info.usesUdpToo === true ? (['tcp', 'udp'] as const) : [protocol])
        setListenDriver(this.sockets.runtime, each, port, { driver: this.drivers[each], address })
  }

  /**
   * After the services have started: waits until all listen.
   * @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_ACCESS`
   */
  async untilListening(started: Pick<RunningServices, 'hostedBy' | 'find'>): Promise<void> {
    for (const service of this.services) {
      const { info, hosted, options } = service
      if (info.listenAgain === undefined) continue
      this.routeToKernel(service)
      // A kernel above the stack has the same ports, and the service has these on the stack already.
      for (const { port } of portsOf(info, options, this.hasTrust))
        kernelPorts.get(this.sockets.runtime)?.handOver(port)
      const running = hosted === null ? started.find(info)!.running : started.hostedBy(info).get(hosted)!
      await info.listenAgain(options, running).catch(rethrowKernelError)
    }
    for (const { driverState: end } of [...this.sockets.runtime.streams]) {
      if (!(end instanceof KernelListening)) continue
      while (!end.isOpen && end.error === null) await turnOf(this.machine)
      if (end.error?.code === 'ERR_ADDR_IN_USE') throw hostPortInUse(end.error, 'tcp', end.local.port)
      if (end.error !== null) throw end.error
    }
  }

  /** Closes the kernel sockets. Call it after the services' streams are closed. */
  close(): Promise<void> {
    return this.sockets.close()
  }
}

/** The machine of one of the nodes that share a process: this host, with the node's own namespace and pause. */
import type { AsyncResource } from 'node:async_hooks'
import { close } from 'node:fs'
import type { Instant } from '../../stack/base/time.ts'
import type { PortId, Shim } from '../../stack/host/shim.ts'
import type { Alarm } from '../../stack/machine/machine.ts'
import { PausableHost } from '../../stack/machine/pausable-host.ts'
import { PreciseAlarm } from '../../stack/machine/precise-alarm.ts'
import type { NodeMemory } from './shared-slabs.ts'

/** The descriptors that the event loop polls for one node. */
class NodePorts {
  /** Closes of descriptors that run on other threads; null while descriptors close at once. */
  closing: Promise<unknown>[] | null = null
  private readonly shim: Shim
  /** Each port's descriptor, and the events that its owner waits for; 0 for none. */
  private readonly open = new Map<PortId, { readonly fd: number; events: number }>()
  private isPaused = false

  constructor(shim: Shim) {
    this.shim = shim
  }

  attached(port: PortId, fd: number): PortId {
    if (port >= 0) this.open.set(port, { fd, events: 0 })
    return port
  }

  /** @param events - 0 stops polling */
  poll(port: PortId, events: number): number {
    const known = this.open.get(port)
    if (known !== undefined) known.events = events
    return events === 0 || this.isPaused ? this.shim.pollStop(port) : this.shim.pollStart(port, events)
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused
    for (const [port, { events }] of this.open) if (events !== 0) this.poll(port, events)
  }

  /** The last close of a device or packet socket waits for the kernel for many ms, which would stall all nodes. */
  detach(port: PortId): number {
    const fd = this.open.get(port)?.fd
    this.open.delete(port)
    const copy = fd === undefined || this.closing === null ? -1 : this.shim.fdDuplicate(fd)
    const result = this.shim.detach(port)
    if (copy >= 0) this.closing!.push(new Promise(resolve => close(copy, resolve)))
    return result
  }
}

/** The addon for one node. The calls of the data path are inherited, so they cost nothing more. */
function shimOfNode(
  shim: Shim,
  ports: NodePorts,
  memory: NodeMemory,
  namespace: string,
  scope: AsyncResource,
): Shim {
  const own: Partial<Shim> = {
    mapForNode: (fd, bytes) => memory.allocate(bytes, fd),
    attach: (fd, arena, desc, clock, ready) =>
      ports.attached(shim.attach(fd, arena, desc, clock, scope.bind(ready)), fd),
    detach: port => ports.detach(port),
    pollStart: (port, events) => ports.poll(port, events),
    pollStop: port => ports.poll(port, 0),
    // An empty path means the current namespace, which for this node is not that of the process.
    tunOpen: (path, ...rest) => shim.tunOpen(path || namespace, ...rest),
    packetOpen: path => shim.packetOpen(path || namespace),
    netlinkOpen: (path, protocol) => shim.netlinkOpen(path || namespace, protocol),
    nsFile: (path, ...rest) => shim.nsFile(path || namespace, ...rest),
    abstractListen: (path, name) => shim.abstractListen(path || namespace, name),
    abstractConnect: (path, name) => shim.abstractConnect(path || namespace, name),
  }
  return Object.setPrototypeOf(own, shim)
}

export class SharedMachine extends PausableHost {
  readonly nodesInProcess: () => number
  private readonly ports: NodePorts
  private readonly scope: AsyncResource

  /**
   * @param namespace - path of the node's network namespace
   * @param scope - the context of all the node's callbacks, whichever code has woken it
   */
  constructor(
    shim: Shim,
    memory: NodeMemory,
    namespace: string,
    nodesInProcess: () => number,
    scope: AsyncResource,
  ) {
    const ports = new NodePorts(shim)
    super(shimOfNode(shim, ports, memory, namespace, scope))
    this.scope = scope
    this.ports = ports
    this.nodesInProcess = nodesInProcess
  }

  override soon<T>(callback: (of: T) => void, of: T): void {
    this.scope.runInAsyncScope(super.soon<T>, this, callback, of)
  }

  override nextTurn<T>(callback: (of: T) => void, of: T): void {
    this.scope.runInAsyncScope(super.nextTurn<T>, this, callback, of)
  }

  override setAlarm(at: Instant, callback: () => void): Alarm {
    return this.scope.runInAsyncScope(super.setAlarm, this, at, callback)
  }

  override pause(): void {
    super.pause()
    this.ports.setPaused(true)
  }

  override resume(): void {
    if (this.isPaused) this.ports.setPaused(false)
    super.resume()
  }

  /** Spinning would keep the other nodes waiting. A pause stops the alarm with the node's other ports. */
  override preciseAlarm(ring: () => void): PreciseAlarm {
    return new PreciseAlarm(this.shim!, this.clock, ring, false)
  }

  /** Call it when the node begins to end. Its devices then close on other threads. */
  closeInBackground(): void {
    this.ports.closing ??= []
  }

  /** Resolves when the devices that the node has closed are gone. */
  async closed(): Promise<void> {
    await Promise.all(this.ports.closing ?? [])
  }
}

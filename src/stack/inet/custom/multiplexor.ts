/**
 * A running transport: its listeners and connections, and the way of a packet to them. Over UDP each client has a UDP
 * port of its own, so that filters, NATs and ICMP errors tell connections apart by UDP's ports, as this table does.
 */
import {
  formatAddress,
  fromWords,
  type IpAddress,
  isUnspecified,
  UNSPECIFIED_V6,
} from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import type { AnyDriver, AnyQueue } from '../../streams/module.ts'
import { qenable } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { addressArgument } from '../../transport/arguments.ts'
import type { InstalledProtocol, ProtocolOptions, UndeliveredScope } from '../../transport/custom.ts'
import { chooseEphemeral } from '../../transport/ephemeral-ports.ts'
import {
  kernelPorts as allKernelPorts,
  checkWithKernel,
  type KernelPorts,
  takeFromKernel,
} from '../../transport/kernel-ports.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'
import { socketDriver } from '../../transport/socket-driver.ts'
import { readConnect, readListen, readSupportedSettings } from '../../transport/socket-requests.ts'
import { FAMILY, LOCAL, LOCAL_PORT, REMOTE, REMOTE_PORT } from '../../transport/unitdata.ts'
import { REC_OWN, REC_PORTS, TupleTable } from '../tcp/tables/tuple-table.ts'
import { ProtocolCarrier, type WordPath } from './carrier.ts'
import { CustomConnection, type CustomConnectionOwner, RETRY_MS } from './connection.ts'
import { TransportFraming } from './framing.ts'
import { type ProtocolRunner, protocolRunner, TimerGroup } from './guards.ts'
import type { LentHeader } from './lent-header.ts'
import { CustomListening } from './listening.ts'
import type { ProtocolTimer, TransportDefinition } from './types.ts'

const CONNECTIONS_MAX = 4_096
const LISTENERS_MAX = 256
/** Settings that the stack honours for every transport. It never delays data, and its buffers need no first size. */
const SETTINGS = [
  ...['noDelay', 'keepAlive', 'keepIdleMs', 'keepIntervalMs', 'keepProbes', 'ttl', 'trafficClass'],
  ...['maxSegment', 'receiveBytes', 'firstReceiveBytes', 'sendBytes', 'troubleReports'],
]

const portsOf = ({ words }: WordPath): number => (words[REMOTE_PORT]! << 16) | words[LOCAL_PORT]!

class PathTable extends TupleTable {
  readonly connections = new Map<number, CustomConnection>()

  get(path: WordPath): CustomConnection | undefined {
    return this.connections.get(this.find(path.words, 0, portsOf(path)))
  }

  add(connection: CustomConnection): CustomConnection {
    const at = this.allocate()
    this.words.set(connection.path.words.subarray(REMOTE, LOCAL + 4), at)
    this.words[at + REC_PORTS] = portsOf(connection.path)
    this.insert(at)
    this.connections.set(at, connection)
    return connection
  }

  delete(path: WordPath): void {
    const at = this.find(path.words, 0, portsOf(path))
    this.connections.delete(at)
    this.release(at)
  }
}

export class TransportMultiplexor implements InstalledProtocol, CustomConnectionOwner {
  definition: TransportDefinition
  options: unknown
  /** For the hooks that belong to no connection. */
  private runner!: ProtocolRunner
  readonly driver: AnyDriver
  readonly framing: TransportFraming
  readonly counters: ProtocolCarrier['counters']
  readonly listeners = new Set<CustomListening>()
  readonly evictable = new Set<CustomConnection>()
  readonly address = addressArgument
  private readonly runtime: Runtime
  private readonly carrier: ProtocolCarrier
  private readonly table: PathTable
  private readonly reply: DataView
  private readonly starved = new Set<AnyQueue>()
  private readonly retry: ProtocolTimer
  /** Stands in for the port of a connection while its source address is chosen. */
  private connects = 0

  constructor(runtime: Runtime, definition: TransportDefinition) {
    const { name, over } = definition
    this.runtime = runtime
    this.definition = definition
    this.carrier = new ProtocolCarrier(runtime, name, over, this)
    this.counters = this.carrier.counters
    const replacesTcp = this.carrier.host.replace.tcp === name
    this.driver = socketDriver(replacesTcp ? 'tcp' : name, this, replacesTcp)
    this.framing = new TransportFraming(runtime.arena, definition)
    this.table = new PathTable(REC_OWN, runtime.identity.int32())
    this.reply = new DataView(new ArrayBuffer(this.framing.headerRoom))
    this.retry = new TimerGroup(runtime).add(() => {
      for (const q of this.starved) if (!q.removed) qenable(q)
      this.starved.clear()
    })
    if ('ip' in over) this.carrier.host.withPorts.add(over.ip)
  }

  /** Open connections keep the code that they began with. */
  use(definition: TransportDefinition, options: ProtocolOptions): void {
    this.options = options.value
    this.definition = this.framing.definition = definition
    this.runner = protocolRunner(this.runtime, 'transport', definition)
  }

  owed(by: UndeliveredScope): number {
    return [...this.table.connections.values()].reduce((sum, each) => sum + each.owed(by), 0)
  }

  stop(): void {
    for (const connection of this.table.connections.values()) connection.abort()
    for (const listener of this.listeners) listener.ended()
    this.retry.cancel()
    this.carrier.close()
  }

  // ---- packets

  input(path: WordPath, data: Mblk, isUnicast: boolean): void {
    const { definition } = this
    const header = isUnicast ? this.read(path, data) : null
    if (header === null) return void this.counters.malformed++
    const from = header.packet.getUint16(0)
    const to = header.packet.getUint16(2)
    if (this.carrier.port === 0) {
      path.words[REMOTE_PORT] = from
      path.words[LOCAL_PORT] = to
    }
    const known = this.table.get(path)
    try {
      if (known?.reason === null) return known.input(header, data)
      const opens = this.runner.check('opens', definition.opens(header))
      if (known !== undefined && !opens) return known.input(header, data)
      // A client's own UDP port leads to no listener: a filter guards only the claimed one.
      if (this.carrier.port !== 0 && path.words[LOCAL_PORT] !== this.carrier.port) return
      known?.abort()
      const listener = opens ? this.listenerAt(path, to) : undefined
      if (listener === undefined) this.refuse(path, from, to, header, messageBytes(data))
      else this.admit(listener, path, from, header, data)
    } catch (error) {
      this.runner.fail(error)
    } finally {
      header.isLent = false
    }
  }

  error(path: WordPath, code: number): void {
    const connection = this.table.get(path)
    if (connection?.reason === null) connection.onPathError(code)
  }

  private read(path: WordPath, data: Mblk): LentHeader | null {
    try {
      return this.framing.read(path, data)
    } catch (error) {
      this.runner.fail(error)
      return null
    }
  }

  private refuse(path: WordPath, from: number, to: number, header: DataView, payloadBytes: number): void {
    const { definition, framing, reply } = this
    for (let i = 0; i < reply.byteLength; i++) reply.setUint8(i, 0)
    if (this.runner.check('refuse', definition.refuse(header, reply, payloadBytes)))
      this.carrier.send(path, framing.write(path, to, from, reply, null))
  }

  private admit(listener: CustomListening, path: WordPath, from: number, header: DataView, data: Mblk): void {
    if (listener.isFull || !this.makeRoom()) return void this.counters['not-admitted']++
    const connection = new CustomConnection(this, this.carrier, path.copy(), listener.local.port, from)
    this.evictable.add(this.table.add(connection))
    connection.start(listener.settings, null)
    connection.input(header, data)
    connection.serveWrite()
  }

  private listenerAt({ words: w }: WordPath, port: number): CustomListening | undefined {
    const local = fromWords(w[FAMILY] as 4 | 6, w[LOCAL]!, w[LOCAL + 1]!, w[LOCAL + 2]!, w[LOCAL + 3]!)
    return [...this.listeners].find(listener => listener.covers(local, port))
  }

  private makeRoom(): boolean {
    if (this.table.size >= CONNECTIONS_MAX) this.evictable.values().next().value?.abort()
    return this.table.size < CONNECTIONS_MAX
  }

  // ---- calls of connections

  onEstablished(connection: CustomConnection): void {
    this.evictable.delete(connection)
    const listener = this.listenerAt(connection.path, connection.local.port)
    // The backlog was checked when the handshake began; a burst may exceed it, within the table's bound.
    if (listener === undefined) connection.abort()
    else listener.add(connection)
  }

  remove(connection: CustomConnection): void {
    this.table.delete(connection.path)
    this.evictable.delete(connection)
    if (connection.carrier !== this.carrier) connection.carrier.close()
  }

  settings(given: unknown, before: ConnectionSettings): ConnectionSettings {
    const { name, settings = [] } = this.definition
    return readSupportedSettings(given, before, new Set([...SETTINGS, ...settings]), `the transport ${name}`)
  }

  retryLater(q: AnyQueue): void {
    this.starved.add(q)
    if (!this.retry.armed) this.retry.set(RETRY_MS)
  }

  // ---- sockets

  connect(q: AnyQueue, options: unknown): CustomConnection {
    const { remote, remotePort, local, localPort, settings } = readConnect(options, this)
    const { name } = this.definition
    let { carrier } = this
    const source = local === null || isUnspecified(local) ? null : this.ownAddress(local)
    const path = carrier.pathTo(remote, carrier.port || remotePort, source, localPort || ++this.connects)
    if (!this.makeRoom()) throw new StackError('ERR_NO_BUFFERS', `${name} has ${CONNECTIONS_MAX} connections`)
    if (carrier.port !== 0)
      carrier = new ProtocolCarrier(this.runtime, `${name}-client`, { udp: localPort }, this, this.counters)
    const isTaken = (port: number): boolean => {
      path.words[LOCAL_PORT] = port
      // A filter admits the peer to a client's port, so no listener may be there.
      return this.table.get(path) !== undefined || this.listenerAt(path, port) !== undefined
    }
    const port = carrier.port || this.findFreePort(localPort, isTaken)
    const { kernelPorts } = this
    if (kernelPorts !== null && localPort !== 0) checkWithKernel(kernelPorts, source ?? UNSPECIFIED_V6, port)
    path.words[LOCAL_PORT] = port
    const connection = this.table.add(new CustomConnection(this, carrier, path, port, remotePort))
    connection.start(settings, q)
    return connection
  }

  listen(q: AnyQueue, options: unknown): CustomListening {
    const order = readListen(options, this)
    if (order.reusePort)
      throw new StackError('ERR_NOT_SUPPORTED', `listen: ${this.definition.name} does not support reusePort`)
    const address = isUnspecified(order.address) ? order.address : this.ownAddress(order.address)
    if (this.listeners.size >= LISTENERS_MAX)
      throw new StackError('ERR_NO_BUFFERS', `${this.definition.name} has ${LISTENERS_MAX} listeners`)
    let listening!: CustomListening
    this.findFreePort(order.port, port => {
      listening = new CustomListening(q, this, { ...order, address, port })
      return [...this.listeners].some(
        other => other.covers(address, port) || listening.covers(other.order.address, other.order.port),
      )
    })
    const { kernelPorts } = this
    if (kernelPorts !== null)
      takeFromKernel(kernelPorts, 'listen', listening, {
        protocol: 'tcp',
        address,
        ipv6Only: order.ipv6Only,
        port: listening.order.port,
      })
    this.listeners.add(listening)
    return listening
  }

  /** Null unless this transport replaces TCP below a kernel. */
  get kernelPorts(): KernelPorts | null {
    return (
      (this.carrier.host.replace.tcp === this.definition.name && allKernelPorts.get(this.runtime)) || null
    )
  }

  accept(q: AnyQueue, from: CustomListening): CustomConnection {
    if (!from.hasNext) throw new StackError('ERR_WOULD_BLOCK', 'no connection waits to be accepted')
    return from.take()!.attach(q)
  }

  private findFreePort(requested: number, isTaken: (port: number) => boolean): number {
    const port = requested || chooseEphemeral(this.runtime.identity, this.carrier.host.ports, isTaken)
    if (port === 0)
      throw new StackError('ERR_ADDR_IN_USE', `every ephemeral port of ${this.definition.name} is in use`)
    if (isTaken(port))
      throw new StackError('ERR_ADDR_IN_USE', `port ${port} of ${this.definition.name} is in use`)
    return port
  }

  private ownAddress(address: IpAddress): IpAddress {
    if (this.carrier.host.isLocal(address)) return this.carrier.host.withZone(address)
    throw new StackError(
      'ERR_ADDR_NOT_AVAILABLE',
      `${formatAddress(address)} is not an address of this stack`,
    )
  }
}

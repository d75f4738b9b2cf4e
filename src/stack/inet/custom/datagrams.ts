/** A running protocol without connections. It keeps its number or port while one version follows another. */
import { IPPROTO_UDP } from '../../base/wire.ts'
import { refuseUnusedHandlers } from '../../checks/definition.ts'
import { KINDS } from '../../checks/kinds.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { builtIn, type ModuleInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { InstalledProtocol, ProtocolOptions } from '../../transport/custom.ts'
import type { GroupMember } from '../../transport/groups.ts'
import { linkAddresses } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import { ProtocolCarrier, pathError, type WordPath } from './carrier.ts'
import { DatagramVersion } from './datagram-version.ts'
import { checkHandlers, protocolFault, TimerGroup } from './guards.ts'
import { DatagramPaths } from './paths.ts'
import { SourcePorts } from './source-ports.ts'
import type { ProtocolDefinition } from './types.ts'

/** The members of UDP's endpoint that are set here. */
interface Endpoint {
  broadcast: boolean
  groups: readonly GroupMember[]
}

export class DatagramProtocol implements InstalledProtocol {
  definition: ProtocolDefinition
  readonly readsHeader = true
  private readonly carrier: ProtocolCarrier
  private readonly ip: Ip
  private readonly ports: SourcePorts
  private readonly paths: DatagramPaths
  private readonly endpoint: Endpoint | null
  private readonly timers: TimerGroup
  private readonly watcher: () => void
  /** The links as the protocol knows them, as JSON. */
  private links = ''
  private shownOptions: object = {}
  private running: DatagramVersion | null = null
  /** The version that has failed, until another one runs. */
  private failed: DatagramVersion | null = null

  constructor(runtime: Runtime, definition: ProtocolDefinition) {
    this.definition = definition
    this.carrier = new ProtocolCarrier(runtime, definition.name, definition.over, this)
    const { host, port, stream } = this.carrier
    this.ip = host.ip as Ip
    this.ports = new SourcePorts(this.carrier, this)
    this.paths = new DatagramPaths(this.ip, 'ip' in definition.over ? definition.over.ip : IPPROTO_UDP, port)
    this.endpoint = port === 0 ? null : (stream.driverState as Endpoint)
    if (this.endpoint !== null) this.endpoint.broadcast = true
    stream.push(this.module())
    this.timers = new TimerGroup(runtime)
    // IP is in the middle of a change when it reports one.
    const syncTimer = this.timers.add(() => this.syncLinks())
    this.watcher = () => void (syncTimer.armed || syncTimer.set(0))
    this.ip.destinations.watchers.push(this.watcher)
  }

  use(definition: ProtocolDefinition, options: ProtocolOptions): void {
    const { runtime } = this.carrier
    const version = new DatagramVersion(this.carrier, this.ports, this.paths, definition, () =>
      this.halt(version),
    )
    const former = this.running
    version.addresses.inheritFrom(former?.addresses)
    try {
      const handlers = definition.start(version.port, options.value as undefined)
      checkHandlers(version.runner, 'start', handlers, '{ input }')
      refuseUnusedHandlers(KINDS.protocol, definition, handlers)
      version.handlers = handlers
    } catch (error) {
      version.addresses.returnInherited()
      version.close()
      this.ports.closeExcept(former?.boundPorts)
      throw protocolFault(runtime, version.runner, error, false)
    }
    this.stopVersion()
    this.ports.closeExcept(version.boundPorts)
    this.running = version
    this.failed = null
    this.definition = definition
    if (this.endpoint !== null) this.endpoint.groups = version.memberships.all
    this.shownOptions = options.shown
    this.links = ''
    this.watcher()
  }

  input(from: WordPath, data: Mblk, isUnicast: boolean): void {
    const { running } = this
    if (running === null) return this.failed?.port.count('dropped-module-fault')
    if (!isUnicast && running.memberships.isJoinedOnOtherLink(from.words))
      return running.port.count('not-joined')
    this.carrier.counters['bytes-in'] += messageBytes(data)
    running.runner.call(running.handlers, 'input', this.paths.incomingPath(from, isUnicast), data)
  }

  error(from: WordPath, code: number, quote: Mblk | null): void {
    const handlers = this.running?.handlers
    if (!handlers?.pathError) return
    const path = this.paths.incomingPath(from, true)
    this.running!.runner.run('pathError', () => handlers.pathError!(path, pathError(code), quote))
  }

  stop(): void {
    const { watchers } = this.ip.destinations
    this.stopVersion()
    this.timers.close()
    if (watchers.includes(this.watcher)) watchers.splice(watchers.indexOf(this.watcher), 1)
    this.ports.closeExcept()
    this.carrier.close()
  }

  fail(error: unknown): void {
    this.running?.runner.fail(error)
  }

  /** After an exception, its state may be half changed. It keeps its number or port for the next version. */
  private halt(version: DatagramVersion): void {
    if (this.running !== version) return
    this.running = null
    this.failed = version
    version.close()
    this.ports.closeExcept()
    // `stop` may free what the stack does not know of. An error of it would only hide the first one.
    Promise.try(() => version.handlers.stop?.()).catch(() => {})
  }

  get handlers(): object | undefined {
    return this.running?.handlers
  }

  get port(): object | undefined {
    return this.running?.port
  }

  private stopVersion(): void {
    const { running } = this
    this.running = null
    running?.timers.close()
    if (running?.handlers.stop) running.runner.call(running.handlers, 'stop')
    running?.close()
  }

  private syncLinks(): void {
    const { running, links } = this
    if (running === null) return
    running.runner.run('join', running.memberships.syncLinks, running.memberships)
    if (this.running === null || !running.handlers.linksChanged) return
    this.links = JSON.stringify(linkAddresses(this.ip))
    if (this.links !== links) running.runner.call(running.handlers, 'linksChanged')
  }

  /** Stands for the protocol on its stream, where `plumb` shows it. */
  private module(): ModuleInfo<null> {
    return builtIn({
      name: 'protocol',
      hiwat: 1,
      lowat: 1,
      open: () => null,
      close: () => {},
      read: { put: putnext },
      write: { put: putnext },
      counters: () => this.carrier.counters,
      describe: () => this.describe(),
    })
  }

  private describe(): object {
    const { running } = this
    const groups = running?.memberships.all.map(({ text, link }) => (link === 0 ? `${text} (no link)` : text))
    const held = running?.addresses.all
    return {
      ...this.shownOptions,
      ...(this.failed ? { stopped: 'it has failed' } : {}),
      ...running?.runner.check('describe', running.handlers.describe?.()),
      ...(groups?.length ? { groups } : {}),
      ...(held?.length ? { held } : {}),
      ...(running?.routes.size ? { ownedRoutes: running.routes.size } : {}),
    }
  }
}

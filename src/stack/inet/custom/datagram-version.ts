/** One running version of a protocol without connections: its port, and all that must end with it. */
import { fold, sumBytes } from '../../base/checksum.ts'
import { countByName } from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { errorLocation, isBytes, shown, withLocation } from '../../base/user-code.ts'
import { IPPROTO_UDP } from '../../base/wire.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { dupmsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { INSPECT } from '../../streams/mblk/print.ts'
import { messageFrom } from '../../streams/mblk/pullup.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { HeldAddresses } from '../../transport/held-addresses.ts'
import type { RouteOwner } from '../../transport/route-owner.ts'
import { LOCAL_PORT } from '../../transport/unitdata.ts'
import { linkAddresses } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import type { ProtocolCarrier } from './carrier.ts'
import { checkCallback, checkPayload, checkSize, isMessage } from './checks.ts'
import { type ProtocolRunner, protocolRunner, TimerGroup } from './guards.ts'
import { Memberships } from './memberships.ts'
import type { DatagramPath, DatagramPaths } from './paths.ts'
import { pseudoSum, REJECTIONS, rejectDatagram } from './pseudo-header.ts'
import type { SourcePorts } from './source-ports.ts'
import type {
  ProtocolDefinition,
  ProtocolHandlers,
  ProtocolPath,
  ProtocolPathOptions,
  ProtocolPort,
} from './types.ts'

/** A node opens its links after its protocols. A link that takes longer than this is probably misspelt. */
const LINK_WAIT_MS = 10_000
const MISSING_LINK_CODES = ['ERR_NOT_FOUND', 'ERR_NETWORK_UNREACHABLE', 'ERR_ADDR_NOT_AVAILABLE']

type Payload = BorrowedMblk | Uint8Array

function checkPath(call: Call, path: ProtocolPath): asserts path is DatagramPath {
  if (!ArrayBuffer.isView((path as DatagramPath | null)?.words))
    throw misuse(
      call,
      null,
      `the first argument must be a path, from input or pathTo(address), not ${shown(path)}`,
    )
}

function sizeOf(call: Call, data: Payload): number {
  if (isMessage(data)) return checkPayload(call, data)
  if (isBytes(data)) return data.length
  throw misuse(
    call,
    null,
    `the data must be a message or bytes, such as Buffer.from(text), not ${shown(data)}`,
  )
}

export class DatagramVersion {
  handlers: ProtocolHandlers = { input() {} }
  readonly runner: ProtocolRunner
  readonly memberships: Memberships
  readonly addresses: HeldAddresses
  readonly routes: RouteOwner
  readonly timers: TimerGroup
  readonly port: ProtocolPort
  private readonly carrier: ProtocolCarrier
  /** The further source ports that this version has asked for. */
  readonly boundPorts = new Set<number>()
  private readonly ports: SourcePorts
  private readonly paths: DatagramPaths
  private readonly ip: Ip
  /** The IP protocol number; 0 over UDP. */
  private readonly protocol: number
  private isClosed = false

  constructor(
    carrier: ProtocolCarrier,
    ports: SourcePorts,
    paths: DatagramPaths,
    definition: ProtocolDefinition,
    onFault: () => void,
  ) {
    const { runtime, host } = carrier
    this.carrier = carrier
    this.ports = ports
    this.paths = paths
    this.ip = host.ip as Ip
    this.protocol = 'ip' in definition.over ? definition.over.ip : 0
    this.timers = new TimerGroup(runtime)
    this.memberships = new Memberships(this.ip)
    this.addresses = new HeldAddresses(host.addresses, `the protocol ${definition.name}`)
    this.routes = host.ownRoutes('protocol', definition.name)
    this.runner = protocolRunner(runtime, 'protocol', definition, onFault)
    this.port = this.makePort()
  }

  close(): void {
    this.isClosed = true
    this.timers.close()
    this.memberships.leaveAll()
    this.addresses.close()
    this.routes.close()
  }

  private makePort(): ProtocolPort {
    const { carrier, paths, runner, ip } = this
    let linkWait: ReturnType<TimerGroup['add']> | undefined
    const port: ProtocolPort = {
      runtime: carrier.runtime,
      pathTo: (address, pathOptions = {}) =>
        this.pathTo(address, typeof pathOptions === 'object' ? pathOptions : { port: pathOptions }),
      send: (path, data) => this.send(port.send, path, data),
      payloadMax(path) {
        checkPath(port.payloadMax, path)
        return carrier.payloadMax(path.out, paths.mtuOnLink(path))
      },
      timer: (callback, ...more: unknown[]) => {
        checkCallback(port.timer, callback, more)
        return this.timers.add(() => runner.run('timer', callback))
      },
      checksum: (path, data, covered) => ~this.sum(port.checksum, path, true, data, covered) & 0xffff,
      verifyChecksum: (path, data, covered) =>
        this.sum(port.verifyChecksum, path, false, data, covered) === 0xffff,
      reject: (path, data, reason = 'port-unreachable') => {
        checkPath(port.reject, path)
        if (this.isClosed) return
        if (!Object.hasOwn(REJECTIONS, reason))
          throw misuse(port.reject, null, `the reason must be one of: ${Object.keys(REJECTIONS).join(', ')}`)
        rejectDatagram(
          ip,
          path.words,
          this.protocol,
          data,
          checkPayload(port.reject, data),
          REJECTIONS[reason],
        )
      },
      join: (group, link) => {
        if (this.isClosed)
          throw new StackError('ERR_STREAM_CLOSED', `join: ${runner.definition.name} has stopped`)
        this.memberships.join(group, link)
        linkWait ??= this.timers.add(() => this.warnOfLinks())
        if (!linkWait.armed && this.memberships.all.some(({ link }) => link === 0)) linkWait.set(LINK_WAIT_MS)
      },
      leave: (group, link) => this.memberships.leave(group, link),
      links: () => linkAddresses(ip),
      holdAddress: (address, link) => this.addresses.hold(address, link),
      releaseAddress: address => this.addresses.release(address),
      addRoute: route => this.routes.add(route),
      removeRoute: to => this.routes.remove(to),
      count: name => this.count(port.count, name),
    }
    return Object.defineProperty(port, INSPECT, { value: () => `ProtocolPort { ${runner.definition.name} }` })
  }

  private pathTo(address: string, options: ProtocolPathOptions): ProtocolPath {
    try {
      return this.paths.pathTo(address, options, port => this.bind(port))
    } catch (cause) {
      const needsLink = cause instanceof StackError && MISSING_LINK_CODES.includes(cause.code)
      const links = this.ip.interfaces.flatMap(link => (link === null || link.loopback ? [] : link))
      const down = links.find(({ up, name }) => !up && (options.link ?? name) === name)
      if (!needsLink || (links.length > 0 && down === undefined)) throw cause
      const advice = down
        ? `${down.name} is down, so keep the path from "linksChanged", or call pathTo only while port.links() has the link`
        : 'a node starts its protocols before its links, so call pathTo in "linksChanged", once port.links() has the link'
      throw new StackError(cause.code, `${cause.message}; ${advice}`, { cause })
    }
  }

  private bind(requested: number): number {
    if (this.isClosed)
      throw new StackError('ERR_STREAM_CLOSED', `pathTo: ${this.runner.definition.name} has stopped`)
    const port = this.ports.bind(requested)
    this.boundPorts.add(port)
    return port
  }

  private send(call: Call, path: ProtocolPath, data: Payload): boolean {
    checkPath(call, path)
    const bound = this.carrier.port === 0 ? this.carrier : this.ports.carrierOf(path.out.words[LOCAL_PORT]!)
    const carrier = bound ?? this.carrier
    const size = sizeOf(call, data)
    checkSize(call, size, carrier.fragmentedMax(path))
    if (this.isClosed) return false
    if (bound === undefined || !this.paths.refresh(path)) return carrier.send(path.out, null)
    const mp = isMessage(data) ? dupmsg(data) : messageFrom(carrier.runtime.arena, data, 0, size, 'edge')
    if (!carrier.send(path.out, mp, path.flags)) return false
    carrier.counters['bytes-out'] += size
    return true
  }

  /** @returns the folded sum of the pseudo-header, unless `path` is null, and of the covered bytes */
  private sum(
    call: Call,
    path: ProtocolPath | null,
    isOut: boolean,
    data: Payload,
    covered?: number,
  ): number {
    if (path !== null) checkPath(call, path)
    const size = sizeOf(call, data)
    const length = covered ?? size
    if (!Number.isInteger(length) || length < 0 || length > size)
      throw misuse(call, null, `a checksum can cover 0 to ${size} bytes of this data, not ${shown(covered)}`)
    if (path !== null && isOut) this.paths.refresh(path)
    const pseudo =
      path === null ? 0 : pseudoSum((isOut ? path.out : path).words, this.protocol || IPPROTO_UDP, size)
    return fold(isMessage(data) ? sumMessage(data, 0, length, pseudo) : sumBytes(data, 0, length, pseudo))
  }

  private count(call: Call, name: string): void {
    if (typeof name !== 'string') throw misuse(call, null, `the name must be text, not ${shown(name)}`)
    countByName(this.carrier.counters, name)
  }

  private warnOfLinks(): void {
    const { definition } = this.runner
    const links = this.ip.interfaces.flatMap(link => link?.name ?? []).join(', ')
    for (const { link, text } of this.memberships.all) {
      if (link !== 0) continue
      const problem = `${definition.name} waits to join ${text}, but the links are: ${links}`
      this.carrier.runtime.event(
        'warn',
        'protocol.no-link',
        withLocation(problem, errorLocation(definition, null)),
      )
    }
  }
}

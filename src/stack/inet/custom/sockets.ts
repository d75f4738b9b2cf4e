/** A running protocol below datagram sockets: an instance of UDP's multiplexor, with the user's code for the header. */
import { StackError } from '../../base/errors.ts'
import { resultError, shown } from '../../base/user-code.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { refuseUnusedHandlers } from '../../checks/definition.ts'
import { KINDS, type Kind } from '../../checks/kinds.ts'
import { refusePromise } from '../../checks/runner.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { AnyDriver } from '../../streams/module.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { Stream } from '../../streams/stream.ts'
import { type InstalledProtocol, type ProtocolOptions, protocolHosts } from '../../transport/custom.ts'
import { ERROR_MODULE_FAULT, ERROR_NO_BUFFERS } from '../../transport/path-errors.ts'
import { groupsOf } from '../ip/addresses/group-choice.ts'
import { linkAddresses } from '../ip/control.ts'
import type { Ip } from '../ip/ip.ts'
import { type HeaderCode, PORTS_BYTES, SocketFormat } from '../udp/custom-format.ts'
import { datagramMultiplexor, type UdpControl, type UdpLinkOptions } from '../udp/module.ts'
import { checkCallback } from './checks.ts'
import { checkHandlers, type ProtocolRunner, protocolFault, protocolRunner, TimerGroup } from './guards.ts'
import { LentDatagram } from './lent-datagram.ts'
import type { SocketProtocolDefinition, SocketProtocolHandlers, SocketProtocolPort } from './socket-types.ts'

const KIND: Kind = { ...KINDS.protocol, handlers: KINDS.protocol.socketHandlers! }
/** Most names that `read` and `count` may add to the counters. */
const REASONS_MAX = 32
/** A counter's name, but none of those that count traffic. */
const REASON = /^(?!.*-(in|out)$)[a-z][a-z0-9-]{0,31}$/

/** The calls that only a protocol without `sockets` has, by what to use instead. */
const ALTERNATIVES = {
  'send on a socket': ['pathTo', 'send', 'payloadMax'],
  'use datagram.checksum()': ['checksum', 'verifyChecksum'],
  'the stack answers for closed ports': ['reject'],
  'use addMembership and dropMembership of a socket': ['join', 'leave'],
  'let a service hold the address': ['holdAddress', 'releaseAddress'],
  'let a service add the route': ['addRoute', 'removeRoute'],
}
const REFUSED_CALLS: object = Object.fromEntries(
  Object.entries(ALTERNATIVES).flatMap(([alternative, calls]) =>
    calls.map(call => {
      const refuse = (): never => {
        throw new StackError('ERR_NOT_SUPPORTED', `a protocol with "sockets" has no ${call}; ${alternative}`)
      }
      return [call, refuse]
    }),
  ),
)

interface RunningVersion {
  readonly handlers: SocketProtocolHandlers
  readonly timers: TimerGroup
  readonly runner: ProtocolRunner
}

export class SocketProtocol implements InstalledProtocol, HeaderCode {
  definition: SocketProtocolDefinition
  readonly datagramDriver: AnyDriver
  readonly counters: Record<string, number>
  readonly format: SocketFormat
  private readonly runtime: Runtime
  private readonly control: Stream
  private readonly below: Stream
  private readonly reasons = new Set<unknown>()
  /** One for each handler on the call stack, since a handler may send on a socket. */
  private readonly datagrams: LentDatagram[] = []
  private depth = 0
  private running: RunningVersion | null = null

  /** @throws StackError `ERR_ADDR_IN_USE` */
  constructor(runtime: Runtime, definition: SocketProtocolDefinition) {
    const { over, sockets } = definition
    const host = protocolHosts.get(runtime)!
    const ip = host.ip as Ip
    const replacesUdp = host.replace.udp === definition.name
    const name = replacesUdp ? 'udp' : definition.name
    this.runtime = runtime
    this.definition = definition
    this.below = Stream.open(runtime, 'ip', {
      name: `ip-${name}`,
      options: { protocols: [over.ip], quotes: replacesUdp },
    })
    this.datagramDriver = datagramMultiplexor(name, replacesUdp)
    this.control = Stream.open(runtime, this.datagramDriver, { name: `${name}-control` })
    const { udp } = this.control.bottom.state as UdpControl
    this.format = new SocketFormat(ip, udp, over.ip, sockets.headerBytes, this)
    udp.format = this.format
    udp.ports = host.ports
    udp.sharesUdpPorts = replacesUdp
    this.counters = udp.counters
    const sources = { ...host, links: () => linkAddresses(ip) }
    this.control.link(this.below, { sources, groups: groupsOf(ip) } satisfies UdpLinkOptions)
    host.withPorts.add(over.ip)
  }

  /** Open sockets stay open, and use the new version from their next datagram on. */
  use(definition: SocketProtocolDefinition, options: ProtocolOptions): void {
    const { runtime } = this
    const timers = new TimerGroup(runtime)
    const runner = protocolRunner(runtime, 'protocol', definition)
    const port: SocketProtocolPort = {
      ...REFUSED_CALLS,
      runtime,
      links: () => linkAddresses(protocolHosts.get(runtime)!.ip as Ip),
      count: name => this.count(port.count, name),
      timer(callback, ...more: unknown[]) {
        checkCallback(port.timer, callback, more)
        return timers.add(() => runner.run('timer', callback))
      },
    }
    try {
      const handlers = definition.start(port, options.value as undefined)
      checkHandlers(runner, 'start', handlers, '{ write, read }')
      if (typeof handlers.write !== 'function' || typeof handlers.read !== 'function')
        throw resultError(definition, 'with "sockets", start must return the functions { write, read }')
      refuseUnusedHandlers(KIND, definition, handlers)
      this.stopVersion()
      this.definition = definition
      this.running = { handlers, timers, runner }
    } catch (error) {
      timers.close()
      throw protocolFault(runtime, runner, error, false)
    }
  }

  private lendDatagram(mp: Mblk, isIncoming: boolean): LentDatagram {
    const { over, sockets } = this.definition
    const datagram = (this.datagrams[this.depth++] ??= new LentDatagram(
      over.ip,
      PORTS_BYTES + sockets.headerBytes,
    ))
    datagram.begin(mp, isIncoming)
    return datagram
  }

  write(mp: Mblk): number {
    const { handlers, runner } = this.running!
    const datagram = this.lendDatagram(mp, false)
    try {
      refusePromise('protocol', runner.definition, 'write', handlers.write(datagram.header, datagram))
      datagram.store()
      return 0
    } catch (error) {
      if (datagram.isStarved) return ERROR_NO_BUFFERS
      runner.fail(error)
      return ERROR_MODULE_FAULT
    } finally {
      datagram.end()
      this.depth--
    }
  }

  read(mp: Mblk): boolean {
    const { handlers, runner } = this.running!
    const datagram = this.lendDatagram(mp, true)
    try {
      const result = handlers.read(datagram.header, datagram)
      if (result === true) return true
      if (!this.reasons.has(result)) this.addReason(runner, result)
      this.counters[result]!++
    } catch (error) {
      if (datagram.isStarved) this.counters['no-buffers']!++
      else runner.fail(error)
    } finally {
      datagram.end()
      this.depth--
    }
    return false
  }

  private addReason({ definition }: ProtocolRunner, result: unknown): void {
    refusePromise('protocol', definition, 'read', result)
    if (typeof result !== 'string' || !REASON.test(result))
      throw resultError(
        definition,
        `read must return true, or a reason to drop such as 'checksum-wrong', not ${shown(result)}`,
      )
    if (this.reasons.size === REASONS_MAX)
      throw resultError(definition, `read has returned more than ${REASONS_MAX} reasons: each is a counter`)
    this.reasons.add(result)
    if (!Object.hasOwn(this.counters, result)) this.counters[result] = 0
  }

  private count(call: Call, name: string): void {
    if (typeof name !== 'string' || !REASON.test(name))
      throw misuse(call, null, `the name must be like 'too-old', and not end in -in or -out: ${shown(name)}`)
    const known = this.reasons.has(name) || this.reasons.size < REASONS_MAX
    if (known) this.reasons.add(name)
    const key = known ? name : 'other'
    this.counters[key] = (Object.hasOwn(this.counters, key) ? this.counters[key]! : 0) + 1
  }

  get handlers(): object | undefined {
    return this.running?.handlers
  }

  private stopVersion(): void {
    const { running } = this
    running?.timers.close()
    if (running?.handlers.stop) running.runner.call(running.handlers, 'stop')
  }

  stop(): void {
    this.stopVersion()
    this.control.close()
    this.below.close()
  }
}

/** A running protocol without connections. */
import { isBytes } from '../../base/user-code.ts'
import { type Call, misuse, shown } from '../../checks/calls/misuse.ts'
import { reportHandlers } from '../../checks/definition.ts'
import { KINDS } from '../../checks/kinds.ts'
import { dupmsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { messageFrom } from '../../streams/mblk/pullup.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { addressArgument, integer } from '../../transport/arguments.ts'
import type { InstalledProtocol } from '../../transport/custom.ts'
import { ProtocolCarrier, pathError, type WordPath } from './carrier.ts'
import { checkCallback, checkPayload, checkSize, isMessage } from './checks.ts'
import { checkHandlers, type ProtocolRunner, protocolFault, protocolRunner, TimerGroup } from './guards.ts'
import type { ProtocolDefinition, ProtocolHandlers, ProtocolPath, ProtocolPort } from './types.ts'

/** Number of paths that are reused for later datagrams; a power of two. */
const PATHS_MAX = 1_024

function checkPath(call: Call, path: ProtocolPath): asserts path is WordPath {
  if (!ArrayBuffer.isView((path as WordPath | null)?.words))
    throw misuse(
      call,
      null,
      `the first argument must be a path, from input or pathTo(address), not ${shown(path)}`,
    )
}

export class DatagramProtocol implements InstalledProtocol {
  readonly definition: ProtocolDefinition
  private readonly carrier: ProtocolCarrier
  /** The paths that handlers have got, by hash. They never change, so a protocol may keep them. */
  private readonly paths = new Array<WordPath | undefined>(PATHS_MAX)
  private running: { handlers: ProtocolHandlers; timers: TimerGroup; runner: ProtocolRunner } | null = null

  constructor(runtime: Runtime, definition: ProtocolDefinition) {
    this.definition = definition
    this.carrier = new ProtocolCarrier(runtime, definition.name, definition.over, this)
  }

  use(definition: ProtocolDefinition): void {
    const { runtime } = this.carrier
    const timers = new TimerGroup(runtime)
    const runner = protocolRunner(runtime, 'protocol', definition)
    try {
      const handlers = definition.start(this.makePort(timers, runner))
      checkHandlers(runner, 'start', handlers, '{ input }')
      reportHandlers(runtime, KINDS.protocol, definition, handlers)
      this.stopVersion()
      this.running = { handlers, timers, runner }
    } catch (error) {
      timers.close()
      throw protocolFault(runtime, runner, error, false)
    }
  }

  private makePort(timers: TimerGroup, runner: ProtocolRunner): ProtocolPort {
    const { carrier } = this
    const { runtime } = carrier
    const port: ProtocolPort = {
      runtime,
      pathTo: (address, udpPort = carrier.port) =>
        carrier.pathTo(addressArgument('pathTo', address), integer('pathTo', 'port', udpPort, 0, 65_535)),
      send: (path, data) => this.send(port.send, path, data),
      payloadMax(path) {
        checkPath(port.payloadMax, path)
        return carrier.payloadMax(path)
      },
      timer(callback, ...more: unknown[]) {
        checkCallback(port.timer, callback, more)
        return timers.add(() => runner.run('timer', callback))
      },
    }
    return port
  }

  private send(call: Call, path: ProtocolPath, data: BorrowedMblk | Uint8Array): boolean {
    const { carrier } = this
    checkPath(call, path)
    if (isMessage(data)) {
      checkSize(call, checkPayload(call, data), carrier.fragmentedMax(path))
      return carrier.send(path, dupmsg(data))
    }
    if (!isBytes(data))
      throw misuse(
        call,
        null,
        `the data must be a message or bytes, such as Buffer.from(text), not ${shown(data)}`,
      )
    checkSize(call, data.length, carrier.fragmentedMax(path))
    return carrier.send(path, messageFrom(carrier.runtime.arena, data, 0, data.length, 'edge'))
  }

  input(path: WordPath, data: Mblk): void {
    this.running?.runner.call(this.running.handlers, 'input', this.lasting(path), data)
  }

  error(path: WordPath, code: number): void {
    const { running } = this
    if (running?.handlers.pathError)
      running.runner.call(running.handlers, 'pathError', this.lasting(path), pathError(code))
  }

  /** The carrier overwrites its path with each datagram, so an answer on a kept path would go to another peer. */
  private lasting(path: WordPath): WordPath {
    const at = path.hash() & (PATHS_MAX - 1)
    if (!this.paths[at]?.equals(path)) this.paths[at] = path.copy()
    return this.paths[at]!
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
    this.carrier.close()
  }
}

/** A running protocol without connections. */
import { dupmsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageFrom } from '../../streams/mblk/pullup.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { addressArgument, integer } from '../../transport/arguments.ts'
import type { InstalledProtocol } from '../../transport/custom.ts'
import { ProtocolCarrier, pathError, type WordPath } from './carrier.ts'
import { protocolFault, TimerGroup } from './guards.ts'
import type { ProtocolDefinition, ProtocolHandlers } from './types.ts'

export class DatagramProtocol implements InstalledProtocol {
  readonly definition: ProtocolDefinition
  private readonly carrier: ProtocolCarrier
  private running: { handlers: ProtocolHandlers; timers: TimerGroup } | null = null

  constructor(runtime: Runtime, definition: ProtocolDefinition) {
    this.definition = definition
    this.carrier = new ProtocolCarrier(runtime, definition.name, definition.over, this)
  }

  use(definition: ProtocolDefinition): void {
    const { carrier } = this
    const { runtime } = carrier
    const timers = new TimerGroup(runtime)
    try {
      const handlers = definition.start({
        runtime,
        pathTo: (address, port = carrier.port) =>
          carrier.pathTo(addressArgument('pathTo', address), integer('pathTo', 'port', port, 0, 65_535)),
        send: (path: WordPath, data) =>
          carrier.send(
            path,
            'dblk' in data ? dupmsg(data) : messageFrom(runtime.arena, data, 0, data.length, 'edge'),
          ),
        payloadMax: (path: WordPath) => carrier.payloadMax(path),
        timer: callback => timers.add(() => this.guarded(callback)),
      })
      this.stopVersion()
      this.running = { handlers, timers }
    } catch (error) {
      timers.close()
      throw protocolFault(runtime, definition.name, error)
    }
  }

  input(path: WordPath, data: Mblk): void {
    try {
      this.running?.handlers.input(path, data)
    } catch (error) {
      protocolFault(this.carrier.runtime, this.definition.name, error)
    }
  }

  error(path: WordPath, code: number): void {
    this.guarded(() => this.running?.handlers.pathError?.(path, pathError(code)))
  }

  private guarded(call: () => void): void {
    try {
      call()
    } catch (error) {
      protocolFault(this.carrier.runtime, this.definition.name, error)
    }
  }

  private stopVersion(): void {
    this.running?.timers.close()
    this.guarded(() => this.running?.handlers.stop?.())
  }

  stop(): void {
    this.stopVersion()
    this.carrier.close()
  }
}

/** Drives a client's run queue from the event loop, when the port or a program asks for it, or a deadline is due. */
import { shimMemory } from '../driver/shim-memory.ts'
import type { Shim } from '../host/shim.ts'
import { HostMachine } from '../machine/host.ts'
import { TickLoop } from '../machine/tick-loop.ts'
import { ProgramHold } from '../socket/program-hold.ts'
import type { Arena } from '../streams/mblk/arena.ts'

export class ClientLoop extends TickLoop {
  readonly arenaId: number
  private readonly shim: Shim
  /** Holds that keep the program running. The port by itself does so only on request. */
  readonly holds = new ProgramHold()
  private held = false
  /** Called once, when the loop is closed. */
  onClose: (() => void) | null = null

  constructor(shim: Shim, arena: Arena) {
    super(new HostMachine(shim), arena)
    this.shim = shim
    this.arenaId = shim.bindArena(arena.bytes)
    arena.memory = shimMemory(shim, arena, this.arenaId)
    this.runtime.keepalive = this.holds.streams
  }

  /** @param on - whether the port itself keeps the program running; otherwise only its sockets do */
  hold(on: boolean): void {
    this.holds.countStreams(on)
    if (on === this.held) return
    this.held = on
    if (on) this.holds.sockets.ref()
    else this.holds.sockets.unref()
  }

  override close(): void {
    super.close()
    this.holds.end()
    this.shim.releaseArena(this.arenaId)
    this.onClose?.()
  }
}

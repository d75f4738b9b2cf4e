/** The links of a node of the kind "switch": they are ports, and IP sees none of them. */
import { StackError } from '../../stack/base/errors.ts'
import { type Switch, switchDriver } from '../../stack/inet/switch/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { Stream } from '../../stack/streams/stream.ts'

export class FrameSwitch {
  private readonly control: Stream
  private readonly ports = new Map<string, number>()

  constructor(runtime: Runtime) {
    this.control = Stream.open(runtime, switchDriver(runtime), { name: 'switch' })
  }

  private get state(): Switch {
    return this.control.bottom.state as Switch
  }

  attach(stream: Stream, name: string): void {
    this.ports.set(name, this.control.link(stream, { name }))
  }

  detach(name: string): void {
    const id = this.ports.get(name)
    if (id === undefined) throw new StackError('ERR_NOT_FOUND', `there is no link named ${name}`)
    this.ports.delete(name)
    this.control.unlink(id)
  }

  describe(): Record<string, unknown> {
    return this.state.describe()
  }

  get counters(): Switch['counters'] {
    return this.state.counters
  }

  /** Unlinks all ports. The links' streams stay open. */
  close(): void {
    for (const id of this.ports.values()) this.control.unlink(id)
    this.ports.clear()
    this.control.close()
  }
}

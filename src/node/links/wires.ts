/** Wires by name: the two links of one process that name the same wire are its ends. */
import type { Duplex } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'
import { type DuplexOptions, makeDuplexDriver } from '../../stack/driver/duplex.ts'
import { makeWire, type WireOptions } from '../../stack/driver/wire.ts'
import type { AnyDriver, DriverInfo } from '../../stack/streams/module.ts'
import type { Stream } from '../../stack/streams/stream.ts'

/**
 * A set of virtual cables between nodes in one process. Pass the same object to each node. Two links that name the same
 * wire become its two ends. The wire copies each packet, because each node has its own packet memory.
 * @example
 * ```js
 * import { checkNodeConfig, Node, Wires } from 'putnext/node'
 *
 * const wires = new Wires()
 * const start = (name, address) => {
 *   const link = { name: 'w0', driver: 'wire', wire: 'between', addresses: [address] }
 *   return Node.start(checkNodeConfig({ version: 1, name, links: [link] }), { wires })
 * }
 * const nodes = [await start('n1', '10.0.0.1/24'), await start('n2', '10.0.0.2/24')]
 * console.log(nodes.map(node => node.name).join(' -- '))
 * for (const node of nodes) await node.close()
 * ```
 * Output:
 * ```text
 * n1 -- n2
 * ```
 */
export class Wires {
  private readonly free = new Map<string, DriverInfo[]>()
  private readonly plugged = new Map<string, { duplex: Duplex; options: DuplexOptions }>()
  private readonly defaults: WireOptions

  /** @param defaults - options for every wire, unless its first end overrides them */
  constructor(defaults: WireOptions = {}) {
    this.defaults = defaults
  }

  /**
   * Makes a Duplex with one IP packet per chunk, such as a `Tun` of tuntap2, the far end of a wire. The link that names
   * the wire sets the MTU, and destroys the Duplex when it closes.
   * @throws StackError `ERR_BUSY` if the wire has an end already; `ERR_BAD_CONFIG` for no open Duplex, or an unknown option
   */
  plug(name: string, duplex: Duplex, options: Omit<DuplexOptions, 'mtu'> = {}): void {
    if (this.free.has(name) || this.plugged.has(name))
      throw new StackError('ERR_BUSY', `the wire ${name} has an end already`, {
        hint: 'plug the Duplex in before a link names the wire',
      })
    if (duplex?.readable !== true || duplex.writable !== true)
      throw new StackError('ERR_BAD_CONFIG', `the wire ${name} needs a Duplex that is open both ways`)
    const unknown = Object.keys(options).find(key => key !== 'protocolHeader')
    if (unknown !== undefined)
      throw new StackError('ERR_BAD_CONFIG', `a plugged Duplex has no option "${unknown}"`, {
        hint: 'its only option is protocolHeader; the link that names the wire sets the mtu',
      })
    this.plugged.set(name, { duplex, options })
  }

  /**
   * Returns a free end of a wire. The first request creates the wire, with its `options`.
   * @throws StackError `ERR_BUSY` if both ends are taken; `ERR_BAD_CONFIG` for frames on the wire of a Duplex
   * @internal
   */
  take(name: string, options: WireOptions): DriverInfo {
    const ends = this.free.get(name) ?? this.makeEnds(name, options)
    const end = ends.shift()
    if (end === undefined) throw new StackError('ERR_BUSY', `both ends of the wire ${name} are taken`)
    this.free.set(name, ends as DriverInfo[])
    return end as DriverInfo
  }

  private makeEnds(name: string, options: WireOptions): AnyDriver[] {
    const plugged = this.plugged.get(name)
    if (plugged === undefined) return [...this.make(options, name)]
    const { mtu, frames } = options
    if (frames === true)
      throw new StackError('ERR_BAD_CONFIG', `the Duplex on the wire ${name} carries IP packets, not frames`)
    return [makeDuplexDriver(plugged.duplex, { ...plugged.options, ...(mtu === undefined ? {} : { mtu }) })]
  }

  protected make(options: WireOptions, _name = ''): readonly AnyDriver[] {
    return makeWire({ ...this.defaults, ...options })
  }

  /** Whether both ends are taken. @internal */
  isJoined(name: string): boolean {
    return this.free.get(name)?.length === 0
  }

  /** Called before the stream of an end closes. @internal */
  closing?(stream: Stream): void

  /** Takes an end back, so that another link may use it. @internal */
  giveBack(name: string, end: DriverInfo): void {
    const ends = this.free.get(name)
    if (ends === undefined) return
    ends.push(end)
    // A Duplex serves once, so its wire is gone with the link.
    if (this.plugged.delete(name) || ends.length === 2) this.free.delete(name)
  }
}

/** A farm in virtual time whose servers have the service echo. */

import type { Node } from '../../src/entry/node.ts'
import { LIBRARY_FEATURES } from '../../src/entry/node-class.ts'
import type { WorldOptions } from '../../src/entry/sim.ts'
import {
  FarmWorld as Ethernet,
  serverAddress,
  VIRTUAL,
} from '../../src/features/balancer/bench/farm-world.ts'
import { UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { allocb, freemsg } from '../../src/stack/streams/mblk/alloc.ts'

export { serverAddress, VIRTUAL }

/** What clients ask: echo. */
export const ECHO = 7

export class FarmWorld extends Ethernet<Node> {
  constructor(options?: WorldOptions) {
    super(LIBRARY_FEATURES, options)
  }

  /** A server of echo, which has the virtual address too if it answers by itself. */
  addServer(number: number, mode: 'direct' | 'nat'): Promise<Node> {
    return this.add(`s${number}`, serverAddress(number), {
      link: mode === 'direct' ? { silent: [`${VIRTUAL}/32`] } : {},
      services: { echo: true },
    })
  }
}

/** A client's connection to the farm, which asks and hears the same again. */
export class Caller {
  answers = 0
  broken: string | null = null
  private readonly connection: TcpConnection

  constructor(client: Node, address = VIRTUAL) {
    this.connection = TcpConnection.connect(client.runtime, { address, port: ECHO })
    this.connection.onReadable = () => {
      for (let mp = this.connection.getmsg(); mp !== null; mp = this.connection.getmsg()) {
        this.answers += mp.wptr - mp.rptr
        freemsg(mp)
      }
    }
    this.connection.onClosed = (reason, error) => {
      this.broken = error?.code ?? reason
    }
  }

  ask(): void {
    if (this.broken === null) this.connection.write(new Uint8Array(1))
  }

  close(): void {
    this.connection.close()
  }
}

/** The same with datagrams. */
export class Sender {
  answers = 0
  private readonly endpoint: UdpEndpoint
  private readonly arena: Node['runtime']['arena']

  private constructor(client: Node) {
    this.arena = client.runtime.arena
    this.endpoint = UdpEndpoint.open(client.runtime)
    this.endpoint.onMessage = mp => {
      this.answers++
      freemsg(mp)
    }
  }

  static async open(client: Node, address: string): Promise<Sender> {
    const sender = new Sender(client)
    await sender.endpoint.connect(address, ECHO)
    return sender
  }

  ask(): void {
    const mp = allocb(this.arena, 1)!
    mp.wptr++
    this.endpoint.sendTo(mp, null)
  }

  close(): void {
    this.endpoint.close()
  }
}

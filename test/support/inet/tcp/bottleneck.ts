/** Flows with any congestion controls over one link in virtual time: by default 10 Mbit/s and a round trip of 40 ms. */
import { onTestFinished } from 'vitest'
import { acceptNext } from '../../../../src/stack/inet/tcp/open/listen.ts'
import type { Listener } from '../../../../src/stack/inet/tcp/open/listener.ts'
import { connect } from '../../../../src/stack/inet/tcp/open/open.ts'
import { sendRoom } from '../../../../src/stack/inet/tcp/send/send.ts'
import type { Tcb } from '../../../../src/stack/inet/tcp/tcb.ts'
import type { CongestionControl } from '../../../../src/stack/transport/congestion/control.ts'
import { CONNECTION_SETTINGS } from '../../../../src/stack/transport/settings.ts'
import { type LinkOptions, Pair, type PairOptions } from './pair.ts'
import { HERE, PORT } from './tcp-test.ts'

const CHUNK = new Uint8Array(16_384)

interface BulkFlow {
  readonly client: Tcb
  readonly server: Tcb
  /** Bytes that the program has yet to write. */
  left: number
  got: number
}

export class Bottleneck {
  /** May be changed between runs. */
  readonly link: { -readonly [Key in keyof LinkOptions]: LinkOptions[Key] }
  readonly pair: Pair
  readonly flows: BulkFlow[] = []
  private readonly listener: Listener

  constructor(link: LinkOptions = {}, options: PairOptions = {}) {
    this.link = { delayMs: 20, bitsPerSecond: 10e6, queueBytes: 250_000, cut: true, ...link }
    const pair = new Pair({ link: this.link, back: { delayMs: this.link.delayMs! }, ...options })
    this.pair = pair
    this.listener = pair.b.listen()
    pair.onStep = () => {
      for (const flow of this.flows) {
        for (; flow.left > 0 && sendRoom(pair.a.tcp, flow.client) > 0; flow.left -= CHUNK.length)
          pair.a.write(flow.client, CHUNK, false)
        flow.got += pair.b.read(flow.server).length
      }
    }
    onTestFinished(() => pair.finish())
  }

  add(control: CongestionControl): this {
    const { a, b } = this.pair
    a.tcp.controls.set(control.name, control)
    const settings = { ...CONNECTION_SETTINGS, congestion: control.name }
    const client = a.hold(connect(a.tcp, { remote: HERE, remotePort: PORT, settings, user: { tcb: null } }))
    this.pair.run(10_000, () => this.listener.waiting > 0)
    const server = b.hold(acceptNext(b.tcp, this.listener)!)
    server.user = { tcb: server }
    this.flows.push({ client, server, left: Infinity, got: 0 })
    return this
  }

  /** Returns the goodput of all flows, the mean wait in the queue, and the share of packets that were lost. */
  run(seconds: number): { megabits: number; queueMs: number; loss: number } {
    const { pair, flows } = this
    pair.aToB.lost = pair.aToB.packets = 0
    for (const flow of flows) flow.got = 0
    let queueMs = 0
    for (let ms = 0; ms < seconds * 1_000; ms += 10) {
      pair.run(10)
      queueMs += Math.max(0, pair.aToB.freeUs - pair.nowUs) / (seconds * 1e5)
    }
    if (pair.a.tcp.counters['congestion-faults'] > 0) throw new Error('the control was replaced by CUBIC')
    const megabits = flows.reduce((sum, flow) => sum + (flow.got * 8) / (seconds * 1e6), 0)
    return { megabits, queueMs, loss: pair.aToB.lost / pair.aToB.packets }
  }
}

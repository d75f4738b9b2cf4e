/** Sources and sinks on a node's own stack. */

import { after, microseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import { TcpSampler } from '../../stack/inet/tcp/sampler.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { admitsPlainText } from '../../stack/transport/trust.ts'
import { connectionNamesOf } from '../base/connection-names.ts'
import type { BulkListener } from '../services/iperf/bulk.ts'
import { iperfServices } from '../services/iperf/server.ts'
import { TcpNetwork } from '../services/iperf/tcp-network.ts'
import type { FlowClock, FlowContext } from './context.ts'
import type { FlowNode, FlowSettings, OpenSource } from './orders.ts'
import { openFlowSink } from './sink.ts'
import { FlowSource } from './source.ts'

/** A fault may slow the node's clock down. So a longer wait than this, in µs, is halved again and again. */
const ALARM_STEP_US = 10_000

const portsOfStacks = new WeakMap<Runtime, FlowContext['datagramPorts']>()

/** The alarms are timers of the stack, so that a paused node sends nothing. */
export function stackClock({ clock, timers }: Runtime, nowUs: () => number): FlowClock {
  return {
    nowUs,
    alarm(ring) {
      let dueUs = 0
      const timer = new Timer(() => (nowUs() >= dueUs ? ring() : set(dueUs)))
      const set = (atUs: number): void => {
        dueUs = atUs
        const leftUs = Math.max(0, Math.ceil(atUs - nowUs()))
        timers.arm(
          timer,
          after(clock.now(), microseconds(leftUs > ALARM_STEP_US ? Math.ceil(leftUs / 2) : leftUs)),
        )
      }
      return { set, cancel: () => timers.cancel(timer) }
    },
  }
}

/**
 * @param name - of the node, for messages
 * @param nowUs - reads the lab's clock
 */
export function stackFlowNode(name: string, runtime: Runtime, nowUs: () => number): FlowNode {
  const clock = stackClock(runtime, nowUs)
  const names = connectionNamesOf(runtime)
  const nameConnection = names.set.bind(names)
  const context = { clock, nameConnection, datagramPorts: portsOfStacks.getOrInsert(runtime, new Map()) }
  const networkOf = ({ transport }: FlowSettings) =>
    new TcpNetwork(
      runtime,
      transport === 'udp' ? 'tcp' : transport,
      transport === 'tcp' ? TcpSampler.forRuntime(runtime) : null,
    )

  /** Makes an end close with its node at the latest. @param release - called once, after the end has closed */
  const bindToNode = (end: OpenSource, release: () => void): OpenSource => {
    let die!: () => void
    const close = (): Promise<void> => {
      const closed = end.close()
      if (runtime.ends.delete(die)) release()
      return closed
    }
    const done = new Promise<void>((resolve, reject) => {
      die = () => {
        reject(new Error(`${name} has died`))
        void close()
      }
      void end.done.then(resolve)
    })
    runtime.ends.add(die)
    return { done, close, gate: end.gate }
  }

  return {
    async openSource(order, onFlow) {
      const network = networkOf(order.settings)
      const { schedule, settings } = order
      // Precise timers cost CPU time, which flows that only fill a path should not pay.
      const precise = Number(settings.transport === 'udp' || schedule.sizes !== null || schedule.gapUs > 0)
      runtime.timers.precise += precise
      return bindToNode(new FlowSource({ network, ...context }, order, onFlow), () => {
        runtime.timers.precise -= precise
        network.close()
      })
    },
    async openSink(order, onFlow) {
      // A sink admits anyone. Where callers need a certificate, only the lab file may allow that.
      if (!admitsPlainText(runtime, 'iperf'))
        throw new Error(`${name} has trust, so it needs the service iperf, allowed for anyone`)
      const network = networkOf(order.settings)
      const lent = order.isBorrowed ? borrowPort(name, runtime) : null
      const release = (): void => {
        lent?.close()
        network.close()
      }
      const sink = await openFlowSink({ network, ...context }, order, onFlow, lent).catch(error => {
        release()
        throw error
      })
      const drain = (expected: number): Promise<void> => {
        // The next test need not wait for these datagrams.
        if (order.settings.transport === 'udp') lent?.close()
        return sink.drain(expected)
      }
      return { ...bindToNode(sink, release), drain }
    },
  }
}

function borrowPort(name: string, runtime: Runtime): BulkListener {
  const server = iperfServices.get(runtime)
  if (server === undefined) throw new Error(`the service iperf of ${name} does not listen on its stack`)
  const lent = server.lend()
  if (lent === null) throw new Error(`the service iperf of ${name} is busy with another test`)
  return lent
}

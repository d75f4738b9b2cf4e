/**
 * The "switch" multiplexor forwards each Ethernet frame to the port where its destination was learnt (IEEE 802.1D §7).
 * There is no spanning tree: {@link FLOODS_PER_SECOND} limits the traffic in a loop of switches.
 *
 * Offload work is completed for ports without offload.
 */

import { isGroupMac } from '../../base/address/mac.ts'
import {
  type CounterLimit,
  type Counters,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  SPLIT,
  TALLY,
} from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { vlanOf } from '../../base/vlan.ts'
import { ETHERNET_HEADER_SIZE } from '../../base/wire.ts'
import { readError } from '../../streams/condition.ts'
import { driverFlush, headFlush } from '../../streams/flush.ts'
import { answerIoctl, readIoctl } from '../../streams/ioctl.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  LINK_FRAMES,
  makeLinkQuery,
  readLinkInfo,
} from '../../streams/link-info.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { M_CTL, M_DATA, M_ERROR, M_FLUSH, M_HANGUP, M_IOCTL } from '../../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo, type LowerInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import type { Queue } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { destinationHigh, destinationLow, sourceHigh, sourceLow } from '../wire/ethernet.ts'
import { MacTable } from './mac-table.ts'
import { Port, sendFrame } from './port.ts'

/** Maximum ports per switch. */
export const PORTS_MAX = 512
/** Maximum frames flooded per second. A higher rate indicates a loop. */
export const FLOODS_PER_SECOND = 10_000
const SECOND = 1_000_000
const REPORT_AGAIN = 60 * SECOND
/**
 * IEEE 802.1D §7.12.6: frames to 01:80:c2:00:00:00 through 0f concern only one link. BPDUs, to the first of these,
 * pass all the same, as in Linux's bridge without STP: the bridges around need them to see a loop through this switch.
 */
const RESERVED_HIGH = 0x0180
const RESERVED_LOW = 0xc2000000 | 0

const FLOOD_LIMIT: CounterLimit = {
  kind: 'cap',
  unit: 'frame',
  text: `for all ports dropped, beyond ${FLOODS_PER_SECOND} in a second`,
  remedy: 'remove any loop of switches, or send fewer broadcasts',
}

const COUNTERS = declareCounters({
  'frames-in': TALLY,
  'frames-out': TALLY,
  'frames-flooded': TALLY,
  'frame-truncated': PROTOCOL,
  'frame-reserved': PROTOCOL,
  'flood-limited': FLOOD_LIMIT,
  'frame-source-group': PROTOCOL,
  'table-full': limit(
    'cap',
    "whose sender was not learnt, because the switch's table was full",
    'put fewer hosts on one network',
    'frame',
  ),
  'same-port': PROTOCOL,
  'port-full': SPLIT,
  'port-mtu': PROTOCOL,
  'no-buffers': NO_MEMORY,
})

export class Switch {
  readonly runtime: Runtime
  readonly counters: Counters<(typeof COUNTERS.names)[number]>
  readonly table: MacTable
  /** Ports by number, starting at 1. */
  readonly ports: (Port | null)[] = [null]
  /**
   * Number of floods in the second that began at `times[0]`. `times[1]` is the time of the last report of excess
   * floods.
   */
  private floods = 0
  private readonly times = new Float64Array([0, -REPORT_AGAIN])

  constructor(runtime: Runtime) {
    this.counters = runtime.drops.counters(COUNTERS, 'switch')
    this.runtime = runtime
    this.table = new MacTable(runtime.recent, runtime.identity.int32())
  }

  /** Whether one more frame may go to all ports. */
  mayFlood(): boolean {
    const { runtime, times } = this
    const now = runtime.recent[0]!
    if (now - times[0]! >= SECOND) {
      times[0] = now
      this.floods = 0
    }
    if (++this.floods <= FLOODS_PER_SECOND) return true
    if (now - times[1]! >= REPORT_AGAIN) {
      times[1] = now
      runtime.event(
        'warn',
        'switch.flood',
        `more than ${FLOODS_PER_SECOND} frames for all ports in a second: is there a loop of switches? Take one of its links away`,
      )
    }
    return false
  }

  /** Describes the switch for display. */
  describe(): Record<string, unknown> {
    const ports = this.ports.flatMap(port => (port === null ? [] : [port]))
    return {
      ports: ports.map(({ framesIn, framesOut, mtu, name, number, up }) => {
        return { name, up, mtu, hosts: this.table.count(number), framesIn, framesOut }
      }),
    }
  }
}

/** The driver of one switch. Register it with its runtime, open a stream, and link the ports below that. */
export function switchDriver(runtime: Runtime): DriverInfo<Switch> {
  const state = new Switch(runtime)
  return builtIn({
    name: 'switch',
    driver: true,
    streamKind: () => 'control',
    hiwat: 64 * 1024,
    lowat: 16 * 1024,
    open: () => state,
    close: () => {},
    read: { put: putnext },
    write: { put: upperPut },
    lower: makeLower(state),
    counters: () => state.counters,
    describe: () => state.describe(),
  })
}

function upperPut(q: Queue<Switch>, mp: Mblk): void {
  if (mp.type === M_FLUSH) driverFlush(q, mp)
  else if (mp.type === M_IOCTL) answerRequest(q, mp)
  else freemsg(mp)
}

/** Answers an ioctl. Kept separate, because the closure would make the caller allocate a V8 context on every call. */
function answerRequest(q: Queue<Switch>, mp: Mblk): void {
  const { command } = readIoctl(mp)
  answerIoctl(q, mp, () => {
    if (command === 'describe') return q.state.describe()
    throw new StackError('ERR_IOCTL', `switch knows no request "${command}"`, { hint: 'try describe' })
  })
}

function makeLower(state: Switch): LowerInfo<Port> {
  return {
    hiwat: 64 * 1024,
    lowat: 16 * 1024,
    read: { put: (q, mp) => lowerPut(state, q, mp) },
    write: { put: putnext },
    link: (_upper: AnyQueue, q: Queue<Port>, options?: unknown) => addPort(state, q.other, options),
    unlink: q => {
      state.ports[q.state.number] = null
      state.table.flushPort(q.state.number)
    },
    changed: q => queryLink(state, q),
  }
}

function addPort(state: Switch, out: AnyQueue, options: unknown): Port {
  const { name } = (options ?? {}) as { name?: unknown }
  if (typeof name !== 'string') throw new StackError('ERR_BAD_CONFIG', 'switch: a port needs a name')
  if (state.ports.some(port => port?.name === name))
    throw new StackError('ERR_ALREADY', `switch: there is a port named ${name}`)
  const free = state.ports.indexOf(null, 1)
  const number = free < 0 ? state.ports.length : free
  if (number > PORTS_MAX) throw new StackError('ERR_NO_BUFFERS', 'switch: too many ports')
  const port = new Port(name, number, out)
  state.ports[number] = port
  return port
}

function lowerPut(state: Switch, q: Queue<Port>, mp: Mblk): void {
  switch (mp.type) {
    case M_DATA:
      return frameInput(state, q.state, mp)
    case M_FLUSH:
      return headFlush(q, mp)
    case M_CTL:
      applyLinkInfo(state, q.state, mp)
      return freemsg(mp)
    case M_ERROR:
      setUp(state, q.state, false)
      // A failed module has been removed, so the link itself may still work.
      if (readError(mp).code === 'ERR_MODULE_FAULT') queryLink(state, q)
      return freemsg(mp)
    case M_HANGUP:
      setUp(state, q.state, false)
      return freemsg(mp)
    default:
      return freemsg(mp)
  }
}

function queryLink(state: Switch, q: Queue<Port>): void {
  const query = makeLinkQuery(state.runtime.arena)
  if (query !== null) putnext(q.other, query)
}

function applyLinkInfo(state: Switch, port: Port, mp: Mblk): void {
  const info = controlCode(mp) === CTL_LINK_INFO ? readLinkInfo(mp) : null
  if (info === null) return
  port.mtu = info.mtu
  port.capabilities = info.capabilities
  const hasFrames = (info.capabilities & LINK_FRAMES) !== 0
  if (info.up && !hasFrames)
    state.runtime.event('warn', 'switch.no-frames', `${port.name} carries IP packets, not Ethernet frames`)
  setUp(state, port, info.up && hasFrames)
}

function setUp(state: Switch, port: Port, up: boolean): void {
  if (port.up === up) return
  port.up = up
  if (!up) state.table.flushPort(port.number)
  state.runtime.event('info', 'switch.port', `${port.name} is ${up ? 'up' : 'down'}`)
}

function drop(state: Switch, mp: Mblk, reason: (typeof COUNTERS.names)[number]): void {
  state.counters[reason]++
  freemsg(mp)
}

/** @param mp - consumed: a frame received on `from` */
function frameInput(state: Switch, from: Port, mp: Mblk): void {
  const { counters, table } = state
  counters['frames-in']++
  from.framesIn++
  const frame = mp.wptr - mp.rptr >= ETHERNET_HEADER_SIZE ? mp : pullUpHeader(state, mp)
  if (frame === null) return
  const { bytes, rptr } = frame
  const high = sourceHigh(bytes, rptr)
  if (isGroupMac(high)) return drop(state, frame, 'frame-source-group')
  // IEEE 802.1Q §8.8.8: one address may be behind different ports in different VLANs.
  const vlan = vlanOf(bytes, rptr, frame.wptr) << 16
  if (!table.learn(vlan | high, sourceLow(bytes, rptr), from.number)) counters['table-full']++
  const toHigh = destinationHigh(bytes, rptr)
  const toLow = destinationLow(bytes, rptr)
  if (isGroupMac(toHigh)) {
    if (toHigh === RESERVED_HIGH && toLow > RESERVED_LOW && toLow <= RESERVED_LOW + 0x0f)
      return drop(state, frame, 'frame-reserved')
    return flood(state, from, frame)
  }
  const to = state.ports[table.find(vlan | toHigh, toLow)] ?? null
  if (to === from) return drop(state, frame, 'same-port')
  if (to?.up === true) send(state, to, frame)
  else flood(state, from, frame)
}

/** @returns null if the frame was dropped */
function pullUpHeader(state: Switch, mp: Mblk): Mblk | null {
  if (messageBytes(mp) < ETHERNET_HEADER_SIZE) {
    drop(state, mp, 'frame-truncated')
    return null
  }
  const pulledUp = pullupmsg(mp, ETHERNET_HEADER_SIZE)
  if (pulledUp === null) state.counters['no-buffers']++
  return pulledUp
}

function send(state: Switch, to: Port, mp: Mblk): void {
  const fault = sendFrame(to, mp)
  if (fault === null) state.counters['frames-out']++
  else state.counters[fault]++
}

/** Sends a frame to all ports except the incoming one, as views of the same bytes. */
function flood(state: Switch, from: Port, mp: Mblk): void {
  if (!state.mayFlood()) return drop(state, mp, 'flood-limited')
  const { counters, ports } = state
  counters['frames-flooded']++
  for (let i = 1; i < ports.length; i++) {
    const port = ports[i]!
    if (port === null || port === from || !port.up) continue
    const copy = dupmsg(mp)
    if (copy === null) {
      counters['no-buffers']++
      break
    }
    send(state, port, copy)
  }
  freemsg(mp)
}

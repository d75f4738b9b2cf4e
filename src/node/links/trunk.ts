/**
 * The multiplexor "trunk" lets several links stand on one lower link. Each of them gets a *port*: a stream above the
 * trunk, which is linked below the link's driver in place of the lower link. So a driver works the same alone or not.
 */

import { declareCounters, PROTOCOL, plainCounters, SPLIT, TALLY } from '../../stack/base/counters.ts'
import { resultError, shown } from '../../stack/base/user-code.ts'
import { trunkCounters } from '../../stack/checks/hosted-driver.ts'
import { endLoan, lend } from '../../stack/checks/lend.ts'
import { driverControl } from '../../stack/driver/driver-control.ts'
import { headFlush } from '../../stack/streams/flush.ts'
import { SHORTAGES } from '../../stack/streams/health/drops.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  type LinkInfo,
  makeLinkInfo,
  makeLinkQuery,
  readLinkInfo,
} from '../../stack/streams/link-info.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { M_DATA, M_ERROR, M_FLUSH, M_HANGUP } from '../../stack/streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../../stack/streams/module.ts'
import { fault, putnext } from '../../stack/streams/putnext.ts'
import { canput, canputnext, getq, putq, type Queue } from '../../stack/streams/queue.ts'
import { Stream } from '../../stack/streams/stream.ts'
import type { LowerClaim } from '../modules/own-driver.ts'

const TRUNK_COUNTERS = declareCounters({
  'dropped-unclaimed': PROTOCOL,
})

const PORT_COUNTERS = declareCounters({
  'rx-packets': TALLY,
  'dropped-full': SPLIT,
  'dropped-no-carrier': PROTOCOL,
})

/** Each port's own backlog, in bytes, so that a busy link cannot crowd out the others. */
const WATERMARKS = { hiwat: 64 * 1024, lowat: 16 * 1024 }

/** The ports of the links with one driver. */
interface PortGroup {
  readonly ports: TrunkPort[]
  readonly byKey: Map<number, TrunkPort>
}

const trunks = new WeakMap<Stream, Trunk>()

class Trunk {
  readonly counters = plainCounters(TRUNK_COUNTERS)
  readonly lower: Stream
  readonly control: Stream
  /** In the order of opening. */
  readonly ports: TrunkPort[] = []
  /** The lower link's last report; null before its first. */
  info: LinkInfo | null = null
  /** True while a port has packets that wait for room in the lower link. */
  hasBacklog = false
  private groups: PortGroup[] = []
  /** Index of the port that sends next. */
  private nextPort = 0

  constructor(lower: Stream) {
    this.lower = lower
    this.control = Stream.open(lower.runtime, trunkDriver, { name: `${lower.name}:trunk`, options: this })
    this.control.link(lower)
    trunks.set(lower, this)
    trunkCounters.set(lower, this.counters)
  }

  get write(): AnyQueue {
    return this.lower.top.other as AnyQueue
  }

  /** Sorts the ports after one has changed. The trunk closes with its last port. */
  update(): void {
    this.groups = [...new Set(this.ports.map(({ claim }) => claim.driver))].map(driver => {
      const ports = this.ports.filter(({ claim }) => claim.driver === driver)
      return { ports, byKey: new Map(ports.map(port => [port.claim.key!, port])) }
    })
    if (this.ports.length > 0) return
    trunks.delete(this.lower)
    trunkCounters.delete(this.lower)
    for (const id of [...this.control.linked.keys()]) this.control.unlink(id)
    this.control.close()
  }

  /** @param mp - consumed */
  receive(mp: Mblk): void {
    const { groups } = this
    for (let i = 0; i < groups.length; i++) {
      const key = keyOf(groups[i]!.ports, mp)
      const port = key === null ? undefined : groups[i]!.byKey.get(key)
      if (port === undefined) continue
      port.counters['rx-packets']++
      return putnext(port.stream.bottom, mp)
    }
    this.counters['dropped-unclaimed']++
    freemsg(mp)
  }

  /** Sends one waiting packet of each port in turn, while the lower link has room. */
  sendBacklog(): void {
    const { ports, write } = this
    for (let idle = 0; idle < ports.length;) {
      if (!canputnext(write)) return
      this.nextPort = (this.nextPort + 1) % ports.length
      const mp = getq(ports[this.nextPort]!.stream.bottom.other)
      idle = mp === null ? idle + 1 : 0
      if (mp !== null) putnext(write, mp)
    }
    this.hasBacklog = false
  }

  queryLinkInfo(): void {
    const query = makeLinkQuery(this.lower.runtime.arena)
    if (query !== null) putnext(this.write, query)
  }

  report(info: LinkInfo): void {
    this.info = info
    for (const { stream } of [...this.ports]) {
      // These packets would be stale when the carrier returns.
      if (!info.up) discardBacklog(stream.bottom.other)
      const mp = makeLinkInfo(stream.runtime.arena, info)
      if (mp !== null) putnext(stream.bottom, mp)
    }
  }
}

/** One link's share of a lower link. */
export class TrunkPort {
  readonly counters = plainCounters(PORT_COUNTERS)
  readonly trunk: Trunk
  readonly stream: Stream
  claim: LowerClaim

  constructor(lower: Stream, claim: LowerClaim) {
    this.trunk = trunks.get(lower) ?? new Trunk(lower)
    this.claim = claim
    this.stream = Stream.open(lower.runtime, trunkDriver, {
      name: `${claim.link}@${lower.name}`,
      options: this,
    })
    this.trunk.ports.push(this)
    this.trunk.update()
  }

  /** Takes the key of another version of the driver. */
  change(claim: LowerClaim): void {
    this.claim = claim
    this.trunk.update()
  }

  close(): void {
    const { trunk } = this
    trunk.ports.splice(trunk.ports.indexOf(this), 1)
    this.stream.close()
    trunk.update()
  }
}

export const isTrunk = (lower: Stream): boolean => trunks.has(lower)

/** Asks the first of these ports' drivers that has not failed. If its `keyOf` throws, that one fails. */
function keyOf(ports: readonly TrunkPort[], mp: Mblk): number | null {
  for (let i = 0; i < ports.length; i++) {
    const { lowerInfo, top } = ports[i]!.stream
    if (lowerInfo?.keyOf === undefined) continue
    // A packet that this driver has sent may have come back over a wire.
    lend(mp).giver = null
    try {
      const key = top.keeper!.run('keyOf', lowerInfo.keyOf, lowerInfo, mp)
      if (key === null || Number.isInteger(key)) return key
      throw resultError(lowerInfo, `"keyOf" must return a whole number or null, not ${shown(key)}`)
    } catch (error) {
      fault(top as AnyQueue, null, error)
      return null
    } finally {
      endLoan(mp)
    }
  }
  return null
}

function discardBacklog(q: Queue<TrunkPort>): void {
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    q.state.counters['dropped-no-carrier']++
    freemsg(mp)
  }
}

const UNKNOWN: LinkInfo = { mtu: 0, capabilities: 0, up: false }

function writePut(q: Queue<Trunk | TrunkPort>, mp: Mblk): void {
  const port = q.state
  if (port instanceof Trunk) return driverControl(q, mp, port.info ?? UNKNOWN)
  const { trunk } = port
  if (mp.type !== M_DATA) {
    // Until the lower link has answered, its answer is still to reach all ports.
    if (trunk.info === null && controlCode(mp) !== 0) return putnext(trunk.write, mp)
    return driverControl(q, mp, trunk.info ?? UNKNOWN)
  }
  if (!trunk.hasBacklog && canputnext(trunk.write)) return putnext(trunk.write, mp)
  trunk.hasBacklog = true
  // A plain driver need not ask for room first.
  if (canput(q) || q.bytes < 4 * q.hiwat) return putq(q, mp)
  port.counters['dropped-full']++
  q.stream.runtime.drops.at(SHORTAGES, port.claim.link).overrun++
  freemsg(mp)
}

function lowerPut(q: Queue<Trunk>, mp: Mblk): void {
  const trunk = q.state
  const { type } = mp
  if (type === M_DATA) return trunk.receive(mp)
  if (type === M_FLUSH) return headFlush(q, mp)
  const info = controlCode(mp) === CTL_LINK_INFO ? readLinkInfo(mp) : null
  freemsg(mp)
  if (info !== null) trunk.report(info)
  // After an error the link may still work, because a module that fails is removed.
  else if (type === M_ERROR) trunk.queryLinkInfo()
  else if (type === M_HANGUP) trunk.report({ ...(trunk.info ?? UNKNOWN), up: false })
}

const trunkDriver: DriverInfo<Trunk | TrunkPort> = builtIn({
  ...WATERMARKS,
  driver: true,
  name: 'trunk',
  streamKind: () => 'control',
  open: (_q, state) => state as Trunk | TrunkPort,
  close() {},
  read: { put: putnext },
  write: { put: writePut },
  counters: state => (state instanceof Trunk ? {} : state.counters),
  describe: state =>
    state instanceof Trunk ? { links: state.ports.map(({ claim }) => claim.link) } : { key: state.claim.key },
  lower: {
    ...WATERMARKS,
    read: { put: lowerPut },
    write: { put: putnext, service: (q: Queue<Trunk>) => q.state.sendBacklog() },
    link: upper => upper.state,
    unlink() {},
    changed: (q: Queue<Trunk>) => q.state.queryLinkInfo(),
  },
})

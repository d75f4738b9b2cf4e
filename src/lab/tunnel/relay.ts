/**
 * Moves frames between a machine's TAP devices and its UDP socket, and keeps the state of each tunnel.
 *
 * A link between machines follows the carrier and the MTU of its ends, but only `lab fault` undoes its cut. The
 * sender's machine applies the impairment, and each end's modules run on that end's machine.
 */

import { parseAddress } from '../../stack/base/address/address.ts'
import { declareCounters, PROTOCOL, plainCounters, SPLIT } from '../../stack/base/counters.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Deviation } from '../../stack/base/verdict.ts'
import {
  type Carrier,
  TRAIN_OFFSET,
  TRAIN_SEGMENT_FIELD,
  TRAIN_SIZE_FIELD,
  TRAIN_WORDS,
} from '../../stack/driver/wireguard/carrier.ts'
import { formatEndpoint, makeEndpoint } from '../../stack/driver/wireguard/endpoint.ts'
import { hasNativePath, NativeCarrier, nativeCipher } from '../../stack/driver/wireguard/native.ts'
import { portableCipher } from '../../stack/driver/wireguard/portable.ts'
import { ERRNO, hostError } from '../../stack/host/host-error.ts'
import type { TunDevice } from '../../stack/host/tun.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { Deviations } from '../../stack/streams/health/deviations.ts'
import { UnintendedDrops } from '../../stack/streams/health/drops.ts'
import type { Partition } from '../file/events/partition.ts'
import { impairedNow, impairOf } from '../file/impairments.ts'
import type { MachineRoundTrip, RelayReading, RelaySettings, TunnelReading } from '../netns/relay.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { RelayFabric } from './fabric.ts'
import { CHUNK_BYTES, FRAME, MESSAGE_BYTES_MAX, PROBE, PROBE_REPLY, STATE } from './format.ts'
import { RelayInbox } from './inbox.ts'
import { RelayOutbox, type TunnelDestination } from './outbox.ts'
import { networkDeviation, networkLimit, PathWatch } from './path-watch.ts'
import { type PlannedTunnel, plannedTunnels } from './plan.ts'
import { TunnelProber } from './probe.ts'
import { readStates, STATES_MAX, writeStates } from './state.ts'
import { TapSet } from './taps.ts'

const LIMITS = declareCounters({ overflows: networkLimit('dropped by the full queue in front of the relay') })
const DROPS = declareCounters({
  'unknown-tunnel': PROTOCOL,
  // The receiving relay reports the gap.
  'send-failed': SPLIT,
  'write-failed': PROTOCOL,
})

/** Time between two reports of all tunnels' states, in ms. */
const REPORT_MS = 500
/** Frames and bytes after which a tunnel lets the other tunnels and the socket have their turn. */
const [TURN_FRAMES, TURN_BYTES] = [32, 60_000]
/** Linux's errno for a TAP device that was deleted. Node has no name for it. */
const EBADFD = 77

interface OpenTunnel extends PlannedTunnel {
  readonly tap: TunDevice
  readonly to: TunnelDestination
  sent: number
  received: number
  lost: number
  /** When {@link lost} last grew, in ms since 1970. */
  lostAtMs: number
  overflows: number
  sentAtReading: number
  /** State of a pair's end on this machine, and on the other. Always true for a segment. */
  isUp: boolean
  isFarUp: boolean
  /** Number of the other machine's latest report. */
  farReport: number
}

interface RelayPeer {
  readonly to: TunnelDestination
  readonly tunnels: Map<number, OpenTunnel>
  readonly watch: PathWatch<OpenTunnel>
  /** Its full-size datagrams up to our last report, and our reports since the latest of them. */
  received: number
  quietReports: number
}

export class TunnelRelay {
  private readonly lab: RunningLab
  private readonly fabric: RelayFabric
  private readonly outbox: RelayOutbox
  private readonly inbox: RelayInbox
  private readonly taps: TapSet
  private readonly carrier: Carrier
  private readonly peers = new Map<number, RelayPeer>()
  private readonly tunnels: OpenTunnel[] = []
  private readonly dropped = plainCounters(DROPS)
  private readonly prober = new TunnelProber(({ machine, id }, token, length) =>
    this.sendProbe(machine, PROBE, id, token, length),
  )
  private readonly sendsHeartbeats: boolean
  private readonly deviations = new Deviations(Date.now)
  private readonly drops = new UnintendedDrops(Date.now)
  private reports = 0
  /** Since when a report has been due, by `performance.now()`; null if none is. */
  private reportDueMs: number | null = null
  /** Token of the latest heartbeats. It is negative, unlike those of {@link prober}. */
  private heartbeatToken = 0
  private sendError: string | null = null

  /** @param fail - called if the links to a machine are dead */
  constructor(lab: RunningLab, { fd, key, peers, silenceMs }: RelaySettings, fail: (error: Error) => void) {
    const { shim } = lab.site
    const here = lab.topology.machines!.here!
    const cipher = hasNativePath(shim) ? nativeCipher(shim) : portableCipher
    const machines = [...new Set(plannedTunnels(lab.topology, null).map(({ machine }) => machine))]
    this.lab = lab
    this.sendsHeartbeats = silenceMs !== undefined
    this.fabric = new RelayFabric(lab)
    this.outbox = new RelayOutbox(cipher, key, here)
    this.inbox = new RelayInbox(cipher, key, here, machines, this.deliver)
    this.taps = new TapSet(shim, this.outbox.bytes, () => this.readTaps())
    this.carrier = new NativeCarrier(
      shim,
      this.taps.arenaId,
      { fd },
      { ready: () => this.readSocket(), failed: (direction, code) => this.noteFailure(direction, code) },
    )
    for (const machine of machines) {
      const { address, port } = peers[machine]!
      const to = this.outbox.destination(machine, makeEndpoint(parseAddress(address)!, port))
      const watch = new PathWatch<OpenTunnel>(lab.topology.machines!.names[machine]!, one =>
        this.delayMsOf(one),
      )
      this.peers.set(machine, { to, watch, tunnels: new Map(), received: 0, quietReports: 0 })
    }
    this.update(null)
    this.watchEnds()
    setInterval(() => {
      this.reportDueMs ??= performance.now()
      this.reportIfDue()
      for (const [machine, peer] of this.peers)
        if (silenceMs !== undefined && this.countSilence(machine, peer) > silenceMs)
          fail(this.pathError(machine, `for ${silenceMs / 1_000} s, no full-size frame has passed`))
    }, REPORT_MS)
  }

  /** While the socket is full, the report waits, and then goes before the frames. */
  private reportIfDue(): void {
    const dueMs = this.reportDueMs
    if (dueMs === null || !this.makeRoom()) return
    this.reportDueMs = null
    const token = --this.heartbeatToken
    for (const [machine, { tunnels, watch }] of this.peers) {
      const all = [...tunnels.values()]
      // A path may drop only large datagrams, so the heartbeat has the full size.
      if (this.sendsHeartbeats) {
        watch.onSent(token, dueMs)
        this.sendProbe(machine, PROBE, all[0]!.id, token, CHUNK_BYTES)
      }
      this.report(all)
    }
  }

  /**
   * Counts reports instead of time, so that a stall of this process does not look like silence of the other.
   * @returns the time since the machine's last full-size datagram, in ms; 0 before its first one
   */
  private countSilence(machine: number, peer: RelayPeer): number {
    const received = this.inbox.fullSizedFrom(machine)
    peer.quietReports = received > 0 && received === peer.received ? peer.quietReports + 1 : 0
    peer.received = received
    return peer.quietReports * REPORT_MS
  }

  /** Opens the tunnels that a partition needs. Like the bridges of its groups, they stay until the lab ends. */
  update(partition: Partition | null): void {
    for (const planned of plannedTunnels(this.lab.topology, partition)) {
      const { to, tunnels } = this.peers.get(planned.machine)!
      if (tunnels.has(planned.id)) continue
      const tap = this.fabric.openTap(planned)
      const tunnel = {
        ...planned,
        tap,
        to,
        sent: 0,
        received: 0,
        lost: 0,
        lostAtMs: 0,
        overflows: 0,
        sentAtReading: 0,
        isUp: true,
        isFarUp: true,
        farReport: 0,
      }
      tunnels.set(tunnel.id, tunnel)
      this.taps.add(tap.fd, this.tunnels.push(tunnel) - 1)
    }
  }

  private readTaps(): void {
    this.reportIfDue()
    const count = this.taps.findReadable()
    for (let index = 0; index < count; index++) this.readTap(this.tunnels[this.taps.tagOf(index)]!)
    this.flush()
  }

  private readTap(tunnel: OpenTunnel): void {
    for (let frames = 0, bytes = 0; frames < TURN_FRAMES && bytes < TURN_BYTES && this.makeRoom(); frames++) {
      const length = this.taps.read(tunnel.tap.fd, MESSAGE_BYTES_MAX)
      if (length === -EBADFD) throw hostError(`read the tunnel of ${tunnel.link.name}`, -length)
      if (length === -ERRNO.EAGAIN) return
      // A frame that the kernel could not hand over is counted too, so that the other machine reports it as lost.
      tunnel.sent++
      if (length <= 0) continue
      this.outbox.add(tunnel.to, FRAME, tunnel.id, length)
      bytes += length
    }
  }

  private makeRoom(): boolean {
    return this.outbox.hasRoom || this.flush()
  }

  /** While the socket is full, frames wait in their TAP devices. */
  private flush(): boolean {
    const isEmpty = this.outbox.flush(this.carrier)
    this.taps.setPaused(!isEmpty)
    return isEmpty
  }

  private noteFailure(direction: 'rx' | 'tx', code: string): void {
    if (direction === 'rx') return
    this.dropped['send-failed']++
    this.sendError = code
  }

  private readSocket(): void {
    const count = this.carrier.receive()
    const { trains, bytes } = this.carrier
    for (let train = 0; train < count * TRAIN_WORDS; train += TRAIN_WORDS) {
      const each = trains[train + TRAIN_SEGMENT_FIELD]!
      const end = trains[train + TRAIN_OFFSET]! + trains[train + TRAIN_SIZE_FIELD]!
      for (let at = trains[train + TRAIN_OFFSET]!; at < end; at += each)
        this.inbox.add(bytes, at, Math.min(each, end - at))
    }
    this.inbox.flush(bytes)
    this.flush()
  }

  private readonly deliver = (
    machine: number,
    kind: number,
    id: number,
    at: number,
    length: number,
  ): void => {
    const { bytes, view } = this.inbox
    const tunnel = this.peers.get(machine)!.tunnels.get(id)
    if (kind === STATE) this.applyReport(machine, at, length)
    else if (tunnel === undefined) this.dropped['unknown-tunnel']++
    else if (kind === PROBE) this.sendProbe(machine, PROBE_REPLY, id, view.getInt32(at, true), length)
    else if (kind === PROBE_REPLY) this.onReply(machine, view.getInt32(at, true))
    else if (this.taps.write(tunnel.tap.fd, bytes, at, length) < 0) this.dropped['write-failed']++
    else tunnel.received++
  }

  private onReply(machine: number, token: number): void {
    if (token > 0) return this.prober.onReply(token)
    const { watch, tunnels } = this.peers.get(machine)!
    for (const found of watch.onReply(token, performance.now(), tunnels.values())) this.deviations.note(found)
  }

  /** The round trip that a link's settings ask for now, in ms. */
  private delayMsOf({ link }: OpenTunnel): number {
    const now = impairedNow(link, this.lab.summary().faults)
    const delays = link.ends.map(({ node }) => parseImpairOptions(impairOf(now, node)).out.delay)
    return (2 * delays.reduce((sum, us) => sum + us)) / delays.length / 1_000
  }

  /** Reports a change of a pair's end at once, so that the other end's carrier follows without delay. */
  private watchEnds(): void {
    const pairs = new Map(this.tunnels.filter(({ link }) => link.kind === 'pair').map(one => [one.link, one]))
    const check = (tunnel: OpenTunnel): void => {
      const wasUp = tunnel.isUp
      tunnel.isUp = !this.fabric.isUnplugged(tunnel.link, !tunnel.isFarUp)
      if (tunnel.isUp !== wasUp) this.report([tunnel])
    }
    this.fabric.watchEnds(this.taps.arenaId, [...pairs.keys()], link => check(pairs.get(link)!))
    for (const tunnel of pairs.values()) check(tunnel)
  }

  /** @param tunnels - all to the same machine */
  private report(tunnels: readonly OpenTunnel[]): void {
    for (let first = 0; first < tunnels.length && this.makeRoom(); first += STATES_MAX) {
      const length = writeStates(this.outbox.view, ++this.reports, tunnels.slice(first, first + STATES_MAX))
      this.outbox.add(tunnels[0]!.to, STATE, 0, length)
    }
    this.flush()
  }

  private applyReport(machine: number, at: number, length: number): void {
    const [report, states] = readStates(this.inbox.view, at, length)
    for (const { id, isUp, sent } of states) {
      const tunnel = this.peers.get(machine)!.tunnels.get(id)
      if (tunnel === undefined || report < tunnel.farReport) continue
      tunnel.farReport = report
      if (sent - tunnel.received > tunnel.lost) tunnel.lostAtMs = Date.now()
      tunnel.lost = Math.max(0, sent - tunnel.received)
      // Only a change gives the carrier back: a fault may have taken it meanwhile.
      if (!isUp || !tunnel.isFarUp) this.fabric.setCarrier(tunnel.link, isUp)
      tunnel.isFarUp = isUp
    }
  }

  private sendProbe(machine: number, kind: number, id: number, token: number, length: number): void {
    if (!this.makeRoom()) return
    this.outbox.view.setInt32(0, token, true)
    this.outbox.add(this.peers.get(machine)!.to, kind, id, length)
    this.flush()
  }

  /** @throws StackError `ERR_TIMED_OUT` if a tunnel does not answer */
  probe(timeoutMs: number): Promise<MachineRoundTrip[]> {
    const probes = [...this.peers].map(async ([machine, { tunnels }]) => {
      const result = await this.prober.probe([...tunnels.values()], timeoutMs)
      if (typeof result !== 'number')
        throw this.pathError(machine, `the link ${result.link.name} carries no full-size frame`)
      return { machine, roundTripMs: result }
    })
    return Promise.all(probes)
  }

  private pathError(machine: number, fault: string): StackError {
    const { names, here } = this.lab.topology.machines!
    const [own, other] = [names[here!], names[machine]]
    const endpoint = formatEndpoint(this.peers.get(machine)!.to.endpoint)
    const details = [
      `since the start, ${own} has received ${this.inbox.datagramsFrom(machine).received} valid datagrams from ${other}`,
      ...(this.inbox.dropped['wrong-key'] > 0 ? ['some datagrams had a wrong key'] : []),
      ...(this.sendError === null ? [] : [`sending failed with ${this.sendError}`]),
    ]
    return new StackError(
      'ERR_TIMED_OUT',
      `${fault} between the machines ${own} (UDP port ${this.carrier.port}) ` +
        `and ${other} (${endpoint}): ${details.join(', and ')}`,
      {
        hint:
          'let UDP pass between these two ports in both directions; --udp-port chooses the port, and --network the addresses. ' +
          'A machine behind NAT needs a public address of its own: name it by that in --on ssh:, and add that to --network',
      },
    )
  }

  read(): RelayReading {
    return {
      dropped: { ...this.inbox.dropped, ...this.dropped },
      datagrams: [...this.peers.keys()].map(machine => ({ machine, ...this.inbox.datagramsFrom(machine) })),
      tunnels: this.tunnels.map(tunnel => this.readTunnel(tunnel)),
      deviations: [
        ...this.deviations.read().deviations,
        ...this.drops.read(0),
        ...this.tunnels.flatMap(one => this.lossOf(one)),
      ],
    }
  }

  /** The count is not noted, since it falls again when a late frame arrives. */
  private lossOf({ link, machine, lost, lostAtMs }: OpenTunnel): Deviation[] {
    // Without a gap in the datagrams, the frames were for a tunnel of a partition that this machine had yet to open.
    if (lost === 0 || this.inbox.datagramsFrom(machine).lost === 0) return []
    const text = `lost by the real network from ${this.lab.topology.machines!.names[machine]} (a frame may be a GSO packet with 64 KiB of TCP)`
    return [{ ...networkDeviation(`${link.name} (in)`, lost, text), lastMs: lostAtMs }]
  }

  private readTunnel(tunnel: OpenTunnel): TunnelReading {
    const { link, group, machine, sent, received, lost, tap } = tunnel
    // An idle tunnel cannot have overflowed, and asking the kernel about hundreds would hold up the frames.
    const more = sent === tunnel.sentAtReading ? 0 : this.fabric.readOverflows(tap) - tunnel.overflows
    tunnel.overflows += more
    if (more > 0) this.drops.at(LIMITS, `${link.name} (out)`).overflows += more
    tunnel.sentAtReading = sent
    return { link: link.name, group, machine, sent, received, lost, overflows: tunnel.overflows }
  }
}

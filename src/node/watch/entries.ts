/**
 * Entries: all that is known about a watched lab. Nodes send them, a recording has one on each line, and a
 * `Timeline` is made from them. `us` is the time in µs on a clock that all nodes share.
 */

import type { Mark } from '../../stack/base/mark.ts'
import type { TcpSample } from '../../stack/base/tcp-sample.ts'
import type { Deviation } from '../../stack/base/verdict.ts'
import type { FailedModule } from '../base/failed-module.ts'

export interface OutlineNode {
  readonly name: string
  readonly kind: 'stack' | 'linux' | 'switch'
  /** All its addresses, without prefix lengths. */
  readonly addresses: readonly string[]
  readonly services: readonly string[]
  /** Name of its machine, in a lab on several machines. */
  readonly machine?: string
}

export interface OutlineLink {
  readonly name: string
  readonly kind: 'pair' | 'segment'
  /** Each end, with the interfaces over which its node sends into the link. */
  readonly ends: readonly { readonly node: string; readonly interfaces: readonly string[] }[]
  /** Options of `impair` at the start; null for none. */
  readonly impair: Readonly<Record<string, string>> | null
}

/** The nodes and links that are watched. */
export interface Outline {
  readonly name: string
  /** `node`: one node that shows itself. */
  readonly mode: 'netns' | 'inproc' | 'sim' | 'node'
  readonly nodes: readonly OutlineNode[]
  readonly links: readonly OutlineLink[]
}

interface NodeEntry {
  readonly node: string
  readonly us: number
}

/** A packet that a node's IP took from a link or gave to it, or a message of the link itself, such as ARP. */
export interface PacketEntry extends NodeEntry {
  readonly type: 'packet'
  /** The node's interface. */
  readonly link: string
  readonly isSent: boolean
  /** Its full size. */
  readonly bytes: number
  /** Its first bytes from the IP header on, or the ARP message, in Base64. */
  readonly head: string
}

/** A protocol event, such as a vote. */
export interface MarkEntry extends NodeEntry, Mark {
  readonly type: 'mark'
}

/** Packets and marks that a node left out, because there were too many. */
export interface GapEntry extends NodeEntry {
  readonly type: 'gap'
  readonly count: number
}

/**
 * Totals of one interface, sent when they have changed. `packets` and `bytes` count what the node sent. They begin with
 * the watch, and a GSO packet counts as one. `lost` counts the packets that `impair` or a full queue dropped on this
 * node, in either direction. `queued` includes packets that `impair` is delaying. A total that decreases has restarted
 * at 0.
 */
export interface CountsEntry extends NodeEntry {
  readonly type: 'counts'
  readonly link: string
  readonly packets: number
  readonly bytes: number
  readonly lost: number
  /** Bytes that wait now. */
  readonly queued: number
}

/** A sample of one end of a TCP connection, sent about ten times a second while it changes or has data to deliver. */
export interface ConnectionEntry extends NodeEntry, TcpSample {
  readonly type: 'connection'
  /** True if the node has more connections than are sampled. */
  readonly isPartial?: boolean
  /**
   * The name of its flow, if an event `iperf` or `flows` has made the connection. The receiver learns the name from the
   * flow's first data, so an earlier sample may lack it. A node keeps at least its last 8,192 names of flows with a
   * size, and as many of flows with a duration.
   */
  readonly flow?: string
}

/** The queue in front of a rate, in the direction in which `node` sends. It is sent when it has changed. */
export interface RateQueueEntry extends NodeEntry {
  readonly type: 'queue'
  /** The node's interface. With ` (in)` after it, the queue has the packets that the node receives. */
  readonly link: string
  /** The rate in bit/s; that of the last 500 ms if it follows a trace. */
  readonly rate: number
  /** Bytes that wait for the rate now, without those that are only delayed. */
  readonly queued: number
  /** Totals: bytes that have passed, and packets that the queue has dropped or marked. A change may reset them. */
  readonly bytes: number
  readonly dropped: number
  /** The marks among `dropped`. It may be absent. */
  readonly marked?: number
  /**
   * Three numbers for each TCP flow that has lately reached the queue: its source port times 65,536 plus its
   * destination port, and the totals of its bytes and of its dropped packets.
   * A flow of 0 stands for all other traffic.
   */
  readonly flows?: readonly number[]
}

/** Stands in `flows` for the ports of all packets that belong to no listed flow. */
export const OTHER_TRAFFIC = 0

/** Frames that the tunnels from and to one of a lab's machines have just lost. It is sent up to a second after the loss. */
export interface TunnelEntry {
  readonly type: 'tunnel'
  readonly us: number
  readonly machine: string
  readonly lost: number
}

export interface PlumbingQueue {
  readonly bytes: number
  readonly full: boolean
  /** Messages that its put procedure got while the plumbing was watched. */
  readonly messages: number
}

export interface PlumbingInstance {
  readonly label: string
  readonly kind: 'head' | 'module' | 'driver'
  readonly module: string
  readonly counters: Readonly<Record<string, number>>
  readonly settings: unknown
  /** Packets that a packet module has dropped, for any reason. Other modules have only their counters. */
  readonly dropped?: number
  /** Present if it stands in for a failed module, and drops all data. */
  readonly isStopper?: true
  readonly read: PlumbingQueue
  readonly write: PlumbingQueue
  /** Bytes that it copied while the plumbing was watched, by place. */
  readonly copied: Readonly<Record<string, number>>
}

export interface PlumbingStream {
  readonly name: string
  /** The multiplexor that the stream is linked under; null if none. */
  readonly under: string | null
  /** The multiplexor that is the stream's driver; null if the driver is none. */
  readonly over?: string | null
  readonly error: string | null
  /** From the head down to the driver. */
  readonly instances: readonly PlumbingInstance[]
}

/**
 * A node's named streams, and 32 of its oldest and newest connections and listeners. A socket's copies are counted at
 * its stream head. The drivers `tcp` and `udp` have no `settings`.
 */
export interface PlumbingEntry extends NodeEntry {
  readonly type: 'plumbing'
  readonly streams: readonly PlumbingStream[]
  /** Streams that are not listed. */
  readonly more: number
  /** Bytes that the node has copied since its start, by place. */
  readonly copied: Readonly<Record<string, number>>
  /** True if the node was too busy to count each message since the entry before. `copied` above is always exact. */
  readonly isEstimate?: boolean
  /** Present if modules have failed. */
  readonly failedModules?: readonly FailedModule[]
  /** Names of the modules that can be pushed. */
  readonly modules: readonly string[]
}

/** An event of the lab, in the words of a lab file: a fault, its end, or the start of a program. */
export interface FaultEntry {
  readonly type: 'fault'
  readonly us: number
  readonly action: string
  readonly targets: readonly string[]
  readonly options: Readonly<Record<string, string>>
}

/** A result of the lab's programs or checkers. */
export interface FindingEntry {
  readonly type: 'finding'
  readonly us: number
  readonly text: string
  readonly isProblem: boolean
  /** The key that it concerns. */
  readonly key?: string
  /** Present if it comes from the verdict. The count is a total, so a later finding with the same key replaces it. */
  readonly deviation?: Deviation
  /** True for a problem that does not fail the run. */
  readonly isWarning?: boolean
  /** True for a workload that was still running when the simulation ended. @internal */
  readonly isCutShort?: boolean
}

/** Entries that stand on the timeline. */
export type EventEntry = PacketEntry | MarkEntry | GapEntry | FaultEntry | FindingEntry

export type TimelineEntry =
  EventEntry | CountsEntry | PlumbingEntry | ConnectionEntry | RateQueueEntry | TunnelEntry

/** Takes entries. Those of one node come in their order. */
export type EntrySink = (entries: readonly TimelineEntry[]) => void

/** The questions that the page asks about a timeline, and their answers. An event's id is its number on the timeline. */

import type { Outline, PlumbingEntry } from '../../node/watch/entries.ts'
import type { MarkKind } from '../../stack/base/mark.ts'

export type EventKind = MarkKind | 'packet' | 'fault' | 'finding' | 'gap'

/** Lane of the events that belong to no node. */
export const LAB_LANE = '(lab)'

export interface EventView {
  readonly id: number
  /** Seconds since the timeline's start. */
  readonly seconds: number
  /** A node, or {@link LAB_LANE}. */
  readonly lane: string
  readonly kind: EventKind
  readonly text: string
  readonly key?: string
  /** Both ends of a packet: "tcp n1:40222 n2:7400". */
  readonly connection?: string
  /** The event of another node from which a message led here. */
  readonly from?: { readonly id: number; readonly lane: string }
  /** True for a sent packet that no node was seen to receive. */
  readonly isLost?: boolean
  readonly isRetransmission?: boolean
  /** True for a finding that says that something is wrong. */
  readonly isProblem?: boolean
  /** True for such a finding if it does not fail the run. */
  readonly isWarning?: boolean
  /** The action of a fault: "cut". */
  readonly action?: string
  /** The role that the node takes with this event: "leader". */
  readonly role?: string
}

/**
 * An event matches if it matches every part that is given. Faults and gaps match any connection and key. With both a
 * connection and a key, packets match by the one and other events by the other.
 */
export interface EventFilter {
  readonly kinds?: readonly EventKind[]
  readonly nodes?: readonly string[]
  readonly connection?: string
  /** A part of the key. */
  readonly key?: string
  /** False hides TCP segments that only acknowledge. */
  readonly acks?: boolean
  /** Numbers of the bulk transfers whose packets are shown. Each other one is one event. Absent to show all packets. */
  readonly opened?: readonly number[]
}

export interface RowsQuery extends EventFilter {
  /** The event around which the rows lie; without it, the newest rows. */
  readonly around?: number
  /** Events on each side of it; 100 by default, and at most. */
  readonly count?: number
  /** The event to which each other one is related. Among the rows around it, it is shown whatever the filter says. */
  readonly selected?: number
}

/** `beside`: no chain of messages leads from one of the two events to the other. */
export type Relation = 'before' | 'after' | 'beside' | 'selected'

export interface TransferView {
  readonly number: number
  /** Sender and receiver: "web:80". */
  readonly from: string
  readonly to: string
  readonly bytes: number
  readonly seconds: number
  readonly retransmissions: number
  /** True if packets were not reported, so that there may be more retransmissions. */
  readonly hasGaps: boolean
}

export interface PinnedTransfer extends TransferView {
  /** Ids of its first shown packet, and of its next retransmission after the selected event. */
  readonly firstId: number
  readonly retransmissionId: number | null
}

export interface PlacedEvent extends EventView {
  /** The closed transfer for which this packet, its first one, stands. */
  readonly transfer?: TransferView
  /** No event of a row follows from another one of that row. The first row is 0. */
  readonly row: number
  readonly relation?: Relation
}

export interface RowsReply {
  /** In the order of their ids, which is also that of their rows. */
  readonly events: readonly PlacedEvent[]
  readonly hasEarlier: boolean
  readonly hasLater: boolean
  /** The transfers that are open, or go on far below their rows. */
  readonly pinned?: readonly PinnedTransfer[]
}

export interface Cause {
  readonly event: EventView
  /** Distance from the event that is explained: 1 for its direct causes. */
  readonly depth: number
  /** Words that lead from the effect to this cause: "because", "in a packet to". */
  readonly link: string
  /** False if only the time suggests the cause. */
  readonly isProved: boolean
}

export interface WhyReply {
  readonly event: EventView
  /** The event and its main cause, in a sentence or two. */
  readonly summary: string
  /** Fields of the event, such as a packet's headers. */
  readonly details: readonly (readonly [name: string, value: string])[]
  /** Depth first: each cause is followed by its own causes. */
  readonly causes: readonly Cause[]
}

/** Traffic in the second before a moment. */
export interface Rates {
  readonly packetsPerSecond: number
  readonly bitsPerSecond: number
  readonly lostPerSecond: number
  readonly queuedBytes: number
}

/** A fault that names a port or two nodes in place of a link. */
export interface TrafficState {
  /** As in the event: `db:5432`. */
  readonly target: string
  /** `from db` or `to db`; empty for both directions. */
  readonly way: string
  /** Null for a cut. */
  readonly impair: Readonly<Record<string, string>> | null
}

export interface NodeState extends Rates {
  readonly state: 'runs' | 'paused' | 'dead'
  /** Roles by part: `{store: 'leader'}`. */
  readonly roles: Readonly<Record<string, string>>
  /** The term in which the node leads, if it reports one. */
  readonly term?: number
  /** The nodes that it pings because of an event; absent for none. */
  readonly pings?: readonly string[]
  /** The faults of some of its traffic; absent for none. */
  readonly traffic?: readonly TrafficState[]
}

export interface LinkState {
  /** True also for a pair whose ends a partition separates. */
  readonly isCut: boolean
  /** True if a partition separates ends of the link. A segment then still works within each group. */
  readonly isPartitioned?: boolean
  /** The node whose packets alone are lost, if the link is cut one way. */
  readonly cutFrom?: string
  readonly impair: Readonly<Record<string, string>> | null
  /** The traffic that each end sends, by node. */
  readonly ends: Readonly<Record<string, Rates>>
}

/** The lab right after one event, or now. */
export interface Moment {
  readonly seconds: number
  readonly nodes: Readonly<Record<string, NodeState>>
  readonly links: Readonly<Record<string, LinkState>>
  /** Groups of nodes that are cut off from each other; null if there is no partition. */
  readonly partition: readonly (readonly string[])[] | null
}

export interface Extent {
  /** Ids of the oldest event that is kept, and of the newest. `last` is below `first` while there is none. */
  readonly first: number
  readonly last: number
  readonly seconds: number
  /** Events that nodes left out. */
  readonly leftOut: number
  /** The kinds of which there have been events. */
  readonly kinds?: readonly EventKind[]
}

/** The actions that the page may offer. */
export interface Abilities {
  /** Actions of lab events: `cut`, `kill`, `pause`. */
  readonly actions: readonly string[]
  readonly canPlumb: boolean
  /** Virtual seconds per real second; null unless the lab runs in virtual time. */
  readonly pace: number | null
}

/** A part of the course, for a presentation. Each step is one screen. */
export interface Lesson {
  readonly title: string
  readonly steps: readonly {
    readonly heading: string
    /** Paragraphs of plain text, with code between backticks. */
    readonly text: readonly string[]
    /** A question's answer, shown on request. */
    readonly answer?: readonly string[]
  }[]
}

/** The page's state at its start. */
export interface Opening {
  readonly filter?: EventFilter
  /** The node whose plumbing is shown. */
  readonly plumbing?: string
  readonly selected?: number
  readonly presents?: boolean
}

/** `GET /api/lab`. */
export interface LabReply {
  readonly timelineId: string
  readonly outline: Outline
  /** Origin of the events, for display: "recording storm.jsonl", "seed 12". */
  readonly origin: string
  readonly opening: Opening
  readonly lesson: Lesson | null
}

export interface CodeLine {
  readonly line: number
  readonly code: string
}

/** An error in a user's file. */
export interface CodeMistake {
  readonly text: string
  readonly hint?: string | undefined
  /** `FILE:LINE`; absent if it is unknown. */
  readonly place?: string
  /** The lines around the place. */
  readonly excerpt: readonly (CodeLine & { readonly isWrong: boolean })[]
}

/** The state of a lab that restarts whenever one of its files is saved. */
export interface CodeStatus {
  /** Name of the file that was saved last; at first, that of the first module. */
  readonly file: string
  /** The first line that the last save has changed. */
  readonly change?: CodeLine | undefined
  /** Number of saves so far. */
  readonly saves: number
  /** `stopped`: by a mistake, until the next save. `ended`: for good. */
  readonly state: 'starts' | 'runs' | 'stuck' | 'stopped' | 'ended'
  readonly mistake: CodeMistake | null
}

/** The state of a recording, or of a run that is computed without a pace. */
export interface LoadStatus {
  readonly isLoading: boolean
  /** The share of the file that is read, from 0 to 1. */
  readonly share?: number
  /** Sentences on the parts that are missing. */
  readonly flaws: readonly string[]
}

/** `GET /api/now`. */
export interface NowReply {
  /** Differs from that of {@link LabReply} once the server shows another timeline. */
  readonly timelineId: string
  readonly extent: Extent
  readonly moment: Moment
  /** Null for a recording, and for a lab that has ended. */
  readonly abilities: Abilities | null
  /** The latest findings. */
  readonly findings: readonly EventView[]
  /** Present if the lab's files are watched. */
  readonly code?: CodeStatus
  /** Present if the events come from a file, or from a run that takes no actions. */
  readonly load?: LoadStatus
}

/** `GET /api/plumbing`: the plumbing at a moment, and some time before it, from which rates follow. */
export interface PlumbingReply {
  readonly now: PlumbingEntry | null
  readonly before: PlumbingEntry | null
}

/** The page asks for this in place of a stream's name, to capture every packet that crosses a node. */
export const WHOLE_NODE = 'the links'

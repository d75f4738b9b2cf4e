/** RPC connections from one member of a log to the others. */
import type { ErrorCode } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import type { RpcChannel } from '../../rpc/channel/channel.ts'
import { channelSource } from '../../rpc/client/source.ts'
import { RpcClient, RpcError, type SocketHost } from '../../rpc/index.ts'
import { DeviceLink } from '../device/link.ts'
import { type DeviceProblem, probeDevice } from '../device/problem.ts'
import type { Answer, Question } from '../device/witness-types.ts'
import type { Journal } from '../journal/journal.ts'
import { isDamage } from '../journal/recover.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import { HeldCalls } from './held-calls.ts'
import { type DialedClient, MemberLink } from './member-link.ts'
import type { RaftTransport } from './member-log.ts'
import { PersistentFault } from './persistent-fault.ts'
import {
  type BatchReply,
  MEMBERS,
  type Member,
  type Members,
  RaftKind,
  type RaftMessage,
  RaftV1Client,
  ReceiveStatus,
} from './raft-types.ts'
import { sendSnapshot, snapshotName } from './snapshot-transfer.ts'

/**
 * Least time for a connection's first answer, and for a snapshot chunk, in ms. The receiver writes a chunk to disk
 * before it answers.
 */
const LONG_WAIT_MS = 30_000
/** Least time for the probe of a silent leader, in ms. */
const PROBE_MS = 500
/** Round trips that an election timeout must allow for: a handshake, a pre-vote and a vote. */
const ELECTION_ROUND_TRIPS = 5
/** How long a member is slow before that is logged, in ms. */
const SLOW_MS = 3_000
/**
 * Maximum calls in flight to one member. Further messages are dropped, and resent later. Entries have a higher limit, so
 * that heartbeats which wait on a narrow link do not displace them.
 */
const CALLS_MAX = 256
const ENTRY_CALLS_MAX = 512

/** Errors that the host or network reports when a program or a node has ended. */
const PEER_DOWN_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  'ERR_CONN_REFUSED',
  'ERR_HOST_UNREACHABLE',
  'ERR_NETWORK_UNREACHABLE',
])

/**
 * Maximum bytes of entries in a call that batches several messages. A single message may nearly fill a call by itself.
 */
const CALL_BYTES = 1024 * 1024
const ENTRY_HEAD_BYTES = 16

/** Messages of one turn share a call, unless that would be too long. */
function splitIntoCalls(messages: readonly RaftMessage[]): readonly (readonly RaftMessage[])[] {
  const calls: RaftMessage[][] = []
  let left = 0
  for (const message of messages) {
    const bytes = entryBytes(message)
    if (calls.length === 0 || bytes > left) {
      calls.push([])
      left = CALL_BYTES
    }
    calls.at(-1)!.push(message)
    left -= bytes
  }
  return calls
}

function entryBytes({ body }: RaftMessage): number {
  if (body.kind !== RaftKind.RAFT_APPEND) return 0
  return body.append.entries.reduce((sum, { data }) => sum + ENTRY_HEAD_BYTES + data.length, 0)
}

/** A heartbeat that overtakes entries must not refer to them, or they would be sent again. Index 0 matches every log. */
function asBypassMessage(message: RaftMessage): RaftMessage {
  const { body } = message
  if (body.kind !== RaftKind.RAFT_APPEND) return message
  return { ...message, body: { ...body, append: { ...body.append, previousIndex: 0, previousTerm: 0 } } }
}

/** Logs an event. @param event - its name after the dot */
export type ReportEvent = (level: 'info' | 'warn' | 'error', event: string, text: string) => void

export interface LinksOptions {
  readonly report: ReportEvent
  /** For messages: what the members run, and the key of its settings in a node file, if it has one. */
  readonly wording: { readonly noun: string; readonly configKey?: string }
  /** Whether this member's snapshot may be given to others. */
  readonly isTrusted: () => boolean
  /** Id of the cluster that owns the log; 0n while that is not known. */
  readonly cluster: () => bigint
  readonly journal: Journal
  readonly self: Member
  readonly electionMs: number
  /** Disk on which a quorum device's folder is accessed. */
  readonly disk: Disk
  /** Called with the answers of other members. */
  readonly onReplies: (messages: readonly RaftMessage[]) => void
  /** Called when the snapshot is corrupt. */
  readonly onDamaged: () => void
  /** Called when messages sent to a member may have been lost. */
  readonly onUnreachable: (member: bigint) => void
}

interface Link {
  readonly endpoint: string
  readonly primary: MemberLink
  /** Takes heartbeats and votes while entries hold up `primary`. It connects when it is first needed. */
  readonly bypass: MemberLink
  readonly slowness: PersistentFault
  /** Whether the node at this address has the data of a different store. */
  isForeign: boolean
}

function drop({ primary, bypass }: Link): void {
  primary.drop()
  bypass.drop()
}

export class Links implements RaftTransport {
  private readonly host: SocketHost
  private readonly options: LinksOptions
  private readonly links = new Map<bigint, Link>()
  /** Members from which a message arrived. The log may not list them yet. */
  private readonly callers = new Map<bigint, Member>()
  private readonly device: DeviceLink
  private readonly held: HeldCalls
  private isClosed = false

  constructor(host: SocketHost, options: LinksOptions) {
    this.host = host
    this.options = options
    this.device = new DeviceLink(host, options.disk, options.electionMs)
    this.held = new HeldCalls(host.runtime)
  }

  /** Id of the store; also after a restart, before any entry is applied. 0n if the log has none yet. */
  get cluster(): bigint {
    return this.options.cluster()
  }

  send(messages: readonly RaftMessage[], members: Members): void {
    const byMember = new Map<bigint, RaftMessage[]>()
    for (const message of messages) {
      const list = byMember.get(message.to)
      if (list === undefined) byMember.set(message.to, [message])
      else list.push(message)
    }
    for (const [id, list] of byMember) {
      const member = members.all.find(one => one.id === id) ?? this.callers.get(id)
      if (this.held.reply(id, list) || member === undefined) continue
      for (const call of splitIntoCalls(list)) void this.sendMessages(member, call)
    }
  }

  addressOf(id: bigint, { all }: Members): string | null {
    return (all.find(one => one.id === id) ?? this.callers.get(id))?.address ?? null
  }

  /** Sends the others an empty call to announce this member's start, so that they reconnect immediately. */
  greet({ all }: Members): void {
    for (const member of all) if (member.id !== this.options.self.id) void this.sendMessages(member, [])
  }

  /**
   * Records that a member has called, and so is up. @returns the reply, held until there are messages for that member
   */
  receiveFrom(from: Member, isGreeting: boolean): Promise<BatchReply> {
    const link = this.links.get(from.id)
    if (isGreeting && link !== undefined) drop(link)
    if (this.callers.size >= MEMBERS && !this.callers.has(from.id)) this.callers.clear()
    this.callers.set(from.id, from)
    return this.held.hold(from.id)
  }

  private async sendMessages(member: Member, messages: readonly RaftMessage[]): Promise<void> {
    if (this.isClosed) return
    const { cluster, self: from, onUnreachable, onReplies: onAnswers } = this.options
    const link = this.linkTo(member)
    const bytes = messages.reduce((sum, message) => sum + entryBytes(message), 0)
    try {
      if (bytes === 0 && link.primary.backlogMs > this.options.electionMs / ELECTION_ROUND_TRIPS)
        return await this.sendViaBypass(link, messages)
      if (link.primary.calls >= (bytes === 0 ? CALLS_MAX : ENTRY_CALLS_MAX)) {
        if (bytes > 0) onUnreachable(member.id)
        return
      }
      const reply = await link.primary.send({ cluster: cluster(), from, messages }, bytes)
      if (reply === null) return
      this.reportForeignStore(link, member, reply.status === ReceiveStatus.OTHER_CLUSTER)
      this.reportSpeed(link, member)
      if (reply.status !== ReceiveStatus.RECEIVED) onUnreachable(member.id)
      else if (reply.messages.length > 0) onAnswers(reply.messages)
    } catch (error) {
      // A message that cannot be sent at all is a bug in this program, not a network fault.
      if (error instanceof RpcError && error.code === 'ERR_BAD_ARGUMENT')
        this.options.report('error', 'not-sent', error.message)
      onUnreachable(member.id)
    }
  }

  /** A failure of the bypass loses no entries, so it is not reported. */
  private async sendViaBypass({ bypass }: Link, messages: readonly RaftMessage[]): Promise<void> {
    if (bypass.calls >= CALLS_MAX) return
    const { cluster, self: from, onReplies: onAnswers } = this.options
    const batch = { cluster: cluster(), from, messages: messages.map(asBypassMessage) }
    const reply = await bypass.send(batch, 0).catch(() => null)
    if (reply !== null && reply.messages.length > 0) onAnswers(reply.messages)
  }

  private reportSpeed({ primary, slowness }: Link, member: Member): void {
    const { report } = this.options
    if (primary.roundTripMs > this.options.electionMs) {
      if (slowness.persists(this.now)) report('warn', 'slow-member', this.tooSlowMessage(member, primary))
    } else if (slowness.clear())
      report('info', 'member-in-time', `${member.name} at ${member.address} answers in time`)
  }

  private tooSlowMessage({ name, address }: Member, { roundTripMs }: MemberLink): string {
    const label = `the round trip to ${name} at ${address} takes ${Math.round(roundTripMs)} ms`
    const needed = Math.ceil((ELECTION_ROUND_TRIPS * roundTripMs) / 100) * 100
    const { configKey } = this.options.wording
    const todo = `Set ${configKey === undefined ? '' : `${configKey}.`}electionMs to ${needed} on all members, or make the link faster`
    return `${label}, which is too long for an electionMs of ${this.options.electionMs}. ${todo}`
  }

  /** Logs that this member has had no leader for some time, or has one again. */
  reportLeader(isLeaderless: boolean, members: Members): void {
    const { report } = this.options
    if (isLeaderless)
      report('warn', 'no-leader', `this member has no leader: ${this.noLeaderReason(members)}`)
    else report('info', 'has-leader', 'this member has a leader again')
  }

  /** Explains the lack of a leader by what this member knows of its links. */
  noLeaderReason({ all, voters }: Members): string {
    const { self, electionMs } = this.options
    if (!voters.includes(self.id)) return 'no leader has contacted this member, which has no vote'
    const unresponsive: string[] = []
    for (const member of all) {
      if (member.id === self.id || !voters.includes(member.id)) continue
      const { primary } = this.linkTo(member)
      if (this.isUnresponsive(member)) unresponsive.push(`${member.name} at ${member.address}`)
      else if (primary.roundTripMs > electionMs) return this.tooSlowMessage(member, primary)
    }
    return unresponsive.length === 0
      ? 'the other members answer, but none is elected. Look at their logs'
      : `no answer comes from ${unresponsive.join(' and ')}. Start members, or repair the network between them`
  }

  /** Whether a member has stopped answering. Valid only while it is being called, as during an election. */
  isUnresponsive(member: Member): boolean {
    const { repliedAt: answeredAt, roundTripMs } = this.linkTo(member).primary
    const timeoutMs = Math.max(SLOW_MS, 2 * (this.options.electionMs + roundTripMs))
    return answeredAt === null || this.now > after(answeredAt, milliseconds(timeoutMs))
  }

  /** Warns once that a member was started with the wrong directory, and is useless until an operator fixes that. */
  private reportForeignStore(link: Link, { name, address }: Member, isForeign: boolean): void {
    if (isForeign && !link.isForeign) {
      const label = `${name} at ${address} has the data of another ${this.options.wording.noun}, and does not take part in this one`
      const todo = 'Stop it, give it its own directory or a new one, and start it again'
      this.options.report('warn', 'stranger', `${label}. ${todo}`)
    }
    link.isForeign = isForeign
  }

  private get now(): Instant {
    return this.host.runtime.clock.now()
  }

  private get longWaitMs(): number {
    return Math.max(LONG_WAIT_MS, ELECTION_ROUND_TRIPS * this.options.electionMs)
  }

  private linkTo(member: Member): Link {
    const endpoint = `${member.address} ${member.port}`
    const known = this.links.get(member.id)
    if (known?.endpoint === endpoint) return known
    if (known !== undefined) drop(known)
    const link = {
      endpoint,
      primary: this.createMemberLink(member, () => this.options.onUnreachable(member.id)),
      bypass: this.createMemberLink(member, () => {}),
      slowness: new PersistentFault(milliseconds(SLOW_MS)),
      isForeign: false,
    }
    this.links.set(member.id, link)
    return link
  }

  private createMemberLink(member: Member, onTimeout: () => void): MemberLink {
    return new MemberLink({
      clock: this.host.runtime.clock,
      dial: () => this.dial(member, Number.POSITIVE_INFINITY),
      firstReplyMs: this.longWaitMs,
      roundTripMsMax: this.options.electionMs,
      onUnreachable: onTimeout,
    })
  }

  /** The client connects at its first call. */
  private dial({ address, port }: Member, timeoutMs: number): DialedClient {
    if (this.isClosed) throw new Error('closed')
    const options = {
      address,
      port,
      timeoutMs,
      transport: 'tcp',
      persistent: false,
      serverRule: RAFT_RULE,
    } as const
    const source = channelSource(this.host, options)
    let channel: RpcChannel | undefined
    const keep = (opened: RpcChannel): RpcChannel => (channel = opened)
    const open = (): RpcChannel | Promise<RpcChannel> => {
      const opened = source()
      return opened instanceof Promise ? opened.then(keep) : keep(opened)
    }
    const client = RpcClient.over(this.host, Object.assign(open, source), true, options)
    const abort = (): void => {
      channel?.abort()
      client.close()
    }
    return { client, abort }
  }

  async sendSnapshot(to: bigint, members: Members, term: number): Promise<number | null> {
    const { journal, self, cluster, isTrusted } = this.options
    const member = members.all.find(one => one.id === to)
    if (member === undefined || !isTrusted()) return null
    let dialed: DialedClient | null = null
    try {
      // Use a separate connection, so that heartbeats do not wait behind the snapshot.
      dialed = this.dial(member, this.longWaitMs)
      this.host.runtime.watcher?.mark({
        kind: 'entry',
        text: `sends ${member.address} its snapshot: the log no longer has the entries that it lacks`,
        name: snapshotName(to, term),
      })
      const who = { cluster: cluster(), from: self.id, to, term }
      const pace = { clock: this.host.runtime.clock, timeoutMs: this.longWaitMs }
      return await sendSnapshot(new RaftV1Client(dialed.client), journal, who, pace)
    } catch (error) {
      dialed?.abort()
      if (isDamage(error)) this.options.onDamaged()
      return null
    } finally {
      dialed?.client.close()
    }
  }

  /** Also connects to the other members, since an election may follow. */
  async isGone(id: bigint, { all }: Members): Promise<boolean> {
    const member = all.find(one => one.id === id)
    if (member === undefined) return false
    if (this.isClosed) return false
    for (const other of all)
      if (other !== member && other.id !== this.options.self.id) void this.linkTo(other).primary.open()
    try {
      const { client } = this.dial(member, Math.max(PROBE_MS, this.options.electionMs))
      await client.ready().finally(() => client.close())
      return false
    } catch (error) {
      return error instanceof RpcError && PEER_DOWN_CODES.has(error.code)
    }
  }

  /** Asks the quorum device. A store without a cluster ID yet has nothing to lose, and no device. */
  async queryDevice(request: Question, { witness }: Members): Promise<Answer | null> {
    const cluster = this.options.cluster()
    return witness === null || cluster === 0n ? null : this.device.request({ ...witness, cluster }, request)
  }

  tryDevice(endpoint: string): Promise<DeviceProblem | null> {
    return probeDevice(this.device, endpoint, this.options.cluster())
  }

  close(): void {
    this.isClosed = true
    this.held.replyToAll()
    this.device.close()
    for (const link of this.links.values()) drop(link)
  }
}

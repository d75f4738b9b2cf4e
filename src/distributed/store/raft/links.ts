/** RPC connections from one member of a log to the others. */
import type { ErrorCode } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { RpcClient, RpcError, type SocketHost } from '../../rpc/index.ts'
import { DeviceLink } from '../device/link.ts'
import { type DeviceTrouble, troubleOf } from '../device/trouble.ts'
import type { Answer, Question } from '../device/witness-types.ts'
import type { Journal } from '../journal/journal.ts'
import { isDamage } from '../journal/recover.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import { HeldCalls } from './held-calls.ts'
import type { Others } from './member-log.ts'
import {
  Heard,
  MEMBERS,
  type Member,
  type Members,
  RaftKind,
  type RaftMessage,
  RaftV1Client,
  type Said,
} from './raft-types.ts'
import { sendSnapshot, snapshotName } from './snapshot-transfer.ts'

/**
 * Time without a reply after which a connection is reopened, in ms. TCP's own retransmissions would keep backing off.
 */
const SILENCE_MS = 500
/** The time doubles up to this, in ms, while a member has never answered: it may be far away. */
const SILENCE_MS_MAX = 4_000
/** Timeout for a snapshot piece, in ms. The receiver writes it to disk before answering. */
const PIECE_TIMEOUT_MS = 30_000
/** Maximum calls in flight to one member. Further messages are dropped, and resent later. */
const CALLS_MAX = 256

/** Errors that the host or network reports when a program or a node has ended. */
const GONE: ReadonlySet<string> = new Set<ErrorCode>([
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
function callsOf(messages: readonly RaftMessage[]): readonly (readonly RaftMessage[])[] {
  const calls: RaftMessage[][] = []
  let left = 0
  for (const message of messages) {
    const bytes = bytesOf(message)
    if (calls.length === 0 || bytes > left) {
      calls.push([])
      left = CALL_BYTES
    }
    calls.at(-1)!.push(message)
    left -= bytes
  }
  return calls
}

function bytesOf({ body }: RaftMessage): number {
  if (body.kind !== RaftKind.RAFT_APPEND) return 0
  return body.append.entries.reduce((sum, { data }) => sum + ENTRY_HEAD_BYTES + data.length, 0)
}

export interface LinksOptions {
  /** Id of the cluster that owns the log; 0n while that is not known. */
  readonly cluster: () => bigint
  readonly journal: Journal
  readonly self: Member
  /** Disk on which a quorum device's folder is accessed. */
  readonly disk: Disk
  /** Called with the answers of other members. */
  readonly onAnswers: (messages: readonly RaftMessage[]) => void
  /** Called when the snapshot is corrupt. */
  readonly onDamaged: () => void
  /** Called when messages sent to a member may have been lost. */
  readonly onUnreachable: (member: bigint) => void
}

interface Link {
  readonly place: string
  client: RpcClient | null
  calls: number
  heardAt: Instant
  /** Timeout of its calls, in ms. After the first answer it is at least twice the time that this took. */
  silenceMs: number
  hasAnswered: boolean
  /** Whether the last call failed, so that the client is backing off. */
  isLost: boolean
  /** Whether the node at this address has the data of a different store. */
  isStranger: boolean
}

export class Links implements Others {
  private readonly host: SocketHost
  private readonly options: LinksOptions
  private readonly links = new Map<bigint, Link>()
  /** Members from which a message arrived. The log may not list them yet. */
  private readonly heard = new Map<bigint, Member>()
  private readonly device: DeviceLink
  private readonly held: HeldCalls
  private isClosed = false

  constructor(host: SocketHost, options: LinksOptions) {
    this.host = host
    this.options = options
    this.device = new DeviceLink(host, options.disk)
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
      const member = members.all.find(one => one.id === id) ?? this.heard.get(id)
      if (this.held.answer(id, list) || member === undefined) continue
      for (const call of callsOf(list)) void this.sendMessages(member, call)
    }
  }

  addressOf(id: bigint, { all }: Members): string | null {
    return (all.find(one => one.id === id) ?? this.heard.get(id))?.address ?? null
  }

  /** Sends the others an empty call to announce this member's start, so that they reconnect immediately. */
  greet({ all }: Members): void {
    for (const member of all) if (member.id !== this.options.self.id) void this.sendMessages(member, [])
  }

  /**
   * Records that a member has called, and so is up. @returns the reply, held until there are messages for that member
   */
  receiveFrom(from: Member, isGreeting: boolean): Promise<Said> {
    const link = this.links.get(from.id)
    if (link !== undefined && (link.isLost || isGreeting)) this.drop(link)
    if (this.heard.size >= MEMBERS && !this.heard.has(from.id)) this.heard.clear()
    this.heard.set(from.id, from)
    return this.held.hold(from.id)
  }

  private async sendMessages(member: Member, messages: readonly RaftMessage[]): Promise<void> {
    const link = this.linkTo(member)
    if (link.calls >= CALLS_MAX) return this.options.onUnreachable(member.id)
    link.calls++
    let client: RpcClient | null = null
    try {
      client = link.client ?? (await this.connect(link, member))
      const { cluster, self: from } = this.options
      const said = await new RaftV1Client(client).say({ cluster: cluster(), from, messages })
      if (!link.hasAnswered) link.silenceMs = Math.max(SILENCE_MS, (2 * (this.now - link.heardAt)) / 1_000)
      link.hasAnswered = true
      link.heardAt = this.now
      link.isLost = false
      this.reportStranger(link, member, said.heard === Heard.OTHER_CLUSTER)
      if (said.heard !== Heard.HEARD) this.options.onUnreachable(member.id)
      else if (said.messages.length > 0) this.options.onAnswers(said.messages)
    } catch (error) {
      // A message that cannot be sent at all is a bug in this program, not a network fault.
      if (error instanceof RpcError && error.code === 'ERR_BAD_ARGUMENT')
        this.host.runtime.event('error', 'store.not-sent', error.message)
      if (link.client === client) link.isLost = true
      if (this.now > after(link.heardAt, milliseconds(link.silenceMs))) this.giveUp(link, error)
      this.options.onUnreachable(member.id)
    } finally {
      link.calls--
    }
  }

  private giveUp(link: Link, error: unknown): void {
    const isLate = link.client !== null && error instanceof RpcError && error.code === 'ERR_TIMED_OUT'
    if (isLate && !link.hasAnswered) link.silenceMs = Math.min(SILENCE_MS_MAX, 2 * link.silenceMs)
    this.drop(link)
  }

  /** Warns once that a member was started with the wrong directory, and is useless until an operator fixes that. */
  private reportStranger(link: Link, { name, address }: Member, isStranger: boolean): void {
    if (isStranger && !link.isStranger) {
      const what = `${name} at ${address} has the data of another store, and does not take part in this one`
      const todo = 'Stop it, give it its own directory or a new one, and start it again'
      this.host.runtime.event('warn', 'store.stranger', `${what}. ${todo}`)
    }
    link.isStranger = isStranger
  }

  private get now(): Instant {
    return this.host.runtime.clock.now()
  }

  private linkTo({ id, address, port }: Member): Link {
    const place = `${address} ${port}`
    const known = this.links.get(id)
    if (known?.place === place) return known
    if (known !== undefined) this.drop(known)
    const link: Link = {
      place,
      client: null,
      calls: 0,
      heardAt: this.now,
      silenceMs: SILENCE_MS,
      hasAnswered: false,
      isLost: false,
      isStranger: false,
    }
    this.links.set(id, link)
    return link
  }

  private async connect(link: Link, member: Member): Promise<RpcClient> {
    const client = await this.clientOf(member, link.silenceMs)
    // Another message has already opened a connection.
    if (link.client !== null) {
      client.close()
      return link.client
    }
    link.client = client
    link.heardAt = this.now
    return client
  }

  private async clientOf({ address, port }: Member, timeoutMs: number): Promise<RpcClient> {
    const client = await RpcClient.connect(this.host, {
      address,
      port,
      timeoutMs,
      transport: 'tcp',
      lazy: true,
      persistent: false,
      reconnectMaxMs: SILENCE_MS,
      serverRule: RAFT_RULE,
    })
    if (!this.isClosed) return client
    client.close()
    throw new Error('closed')
  }

  private drop(link: Link): void {
    link.client?.close()
    link.client = null
    link.isLost = false
  }

  async sendSnapshot(to: bigint, members: Members, term: number): Promise<number | null> {
    const { journal, self, cluster } = this.options
    const member = members.all.find(one => one.id === to)
    if (member === undefined) return null
    let client: RpcClient | null = null
    try {
      // Use a separate connection, so that heartbeats do not wait behind the snapshot.
      client = await this.clientOf(member, PIECE_TIMEOUT_MS)
      this.host.runtime.watcher?.mark({
        kind: 'entry',
        text: `sends ${member.address} its snapshot: the log no longer has the entries that it lacks`,
        name: snapshotName(to, term),
      })
      return await sendSnapshot(new RaftV1Client(client), journal, {
        cluster: cluster(),
        from: self.id,
        to,
        term,
      })
    } catch (error) {
      if (isDamage(error)) this.options.onDamaged()
      return null
    } finally {
      client?.close()
    }
  }

  /** Opens the connection to a member if there is none, so that a request for its vote need not wait for that. */
  private async open(member: Member): Promise<void> {
    const link = this.linkTo(member)
    if (link.client !== null) return
    let client: RpcClient | null = null
    try {
      client = await this.connect(link, member)
      await client.ready()
    } catch {
      if (link.client === client) this.drop(link)
    }
  }

  /** Also connects to the other members, since an election may follow. */
  async isGone(id: bigint, { all }: Members): Promise<boolean> {
    const member = all.find(one => one.id === id)
    if (member === undefined) return false
    for (const other of all) if (other !== member && other.id !== this.options.self.id) void this.open(other)
    try {
      const client = await this.clientOf(member, SILENCE_MS)
      await client.ready().finally(() => client.close())
      return false
    } catch (error) {
      return error instanceof RpcError && GONE.has(error.code)
    }
  }

  /** Asks the quorum device. A store without a cluster ID yet has nothing to lose, and no device. */
  async askDevice(question: Question, { witness }: Members): Promise<Answer | null> {
    const cluster = this.options.cluster()
    return witness === null || cluster === 0n ? null : this.device.ask({ ...witness, cluster }, question)
  }

  tryDevice(place: string): Promise<DeviceTrouble | null> {
    return troubleOf(this.device, place, this.options.cluster())
  }

  close(): void {
    this.isClosed = true
    this.held.answerAll()
    this.device.close()
    for (const link of this.links.values()) this.drop(link)
  }
}

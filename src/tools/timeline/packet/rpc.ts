/** ONC RPC (RFC 5531) at the beginning of a packet's payload, and the messages of `raft.x` and `election.x` in it. */
import { i32 } from '../../../stack/base/bytes.ts'
import type { PacketHead } from './head.ts'
import { type Dissection, printable } from './payload-dissectors.ts'
import { ELECTION_PROGRAM, MACHINE_PROGRAM, procedureNames, RAFT_PROGRAM } from './programs.ts'

/** The procedure that carries the messages, in both programs. */
const SEND = 1
/** The procedures of `machine.x` that carry calls. */
const COMMANDS = 3
const QUERIES = 4
const TIMED_QUERIES = 13
const REFUSALS = [
  '',
  'no such program',
  'no such version',
  'no such procedure',
  'bad arguments',
  'system error',
]

/** Reads XDR. After the end of the head every number is NaN. */
class XdrCursor {
  private readonly bytes: Uint8Array
  private at: number

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes
    this.at = at
  }

  word(): number {
    this.at += 4
    return this.at <= this.bytes.length ? i32(this.bytes, this.at - 4) >>> 0 : Number.NaN
  }

  hyper(): number {
    return this.word() * 2 ** 32 + this.word()
  }

  skip(words: number): this {
    this.at += words * 4
    return this
  }

  /** Null if the head ends before the text does. */
  text(): string | null {
    const length = this.word()
    const bytes = this.bytes.subarray(this.at, this.at + length)
    this.skip(Math.ceil(length / 4))
    return bytes.length === length ? printable(bytes) : null
  }

  skipOpaque(): this {
    return this.skip(Math.ceil(this.word() / 4))
  }
}

export interface RpcStart {
  readonly xid: number
  readonly isCall: boolean
}

/** Words from the transaction id on. Over TCP a record mark stands before it. */
const cursorAtXid = (head: PacketHead): XdrCursor =>
  new XdrCursor(head.bytes, head.payloadAt + (head.isTcp ? 4 : 0))

/** @returns null unless the payload begins like a call or a reply */
export function parseRpcStart(head: PacketHead): RpcStart | null {
  if (!head.hasPorts) return null
  const words = cursorAtXid(head)
  const xid = words.word()
  const type = words.word()
  const third = words.word()
  const isCall = type === 0 && third === 2
  return isCall || (type === 1 && third <= 1) ? { xid, isCall } : null
}

/** The words for a message, and a pattern for the name of the mark that sent it. */
type Message = readonly [text: string, step?: string]

/** The names are those of `store/raft/election-marks.ts` and `entry-marks.ts`. */
function raftMessage(words: XdrCursor): Message {
  const term = words.skip(4).hyper()
  switch (words.word()) {
    case 0:
      return [`pre-vote request for term ${term}`, `\\d+ tries ${term}`]
    case 1:
      return [`pre-vote ${verdict(words, 'granted')}`, '\\d+ answers \\d+ tries \\d+']
    case 2:
      return [`vote request for term ${term}`, `\\d+ stands ${term}`]
    case 3:
      return [`vote ${verdict(words, 'granted')} in term ${term}`, '\\d+ answers \\d+ stands \\d+']
    case 4: {
      const previous = words.hyper()
      const count = words.skip(6).word()
      if (count === 0) return [`heartbeat in term ${term}`, `\\d+ leads ${term}`]
      if (Number.isNaN(count)) return [`append or heartbeat in term ${term}`]
      const last = previous + count
      const entries = count === 1 ? `entry ${last}` : `entries ${previous + 1} to ${last}`
      return [`append ${entries}`, `\\d+ has \\d+ ${last}`]
    }
    case 5: {
      const text = verdict(words, 'accepted')
      const index = words.hyper()
      return text === 'accepted' && index >= 0
        ? [`has the log up to entry ${index}`, `\\d+ has \\d+ ${index}`]
        : [`append ${text}`]
    }
    case 6:
      return ['request to take over', `\\d+ gets ${term}`]
    case 7:
      return ['the log is whole again']
    default:
      return ['message']
  }
}

function verdict(words: XdrCursor, yes: string): string {
  return ['refused', yes][words.word()] ?? 'answered'
}

function raftMessages(words: XdrCursor, none: string): Message {
  const count = words.word()
  if (count === 0) return [none]
  const [text, ...step] = raftMessage(words)
  return [text + (count > 1 ? `, and ${count - 1} more` : ''), ...step]
}

/** The names are those of `lecture/election/marks.ts`. */
function electionMessage(words: XdrCursor): Message {
  const election = `election ${words.word()} ${words.word()}`
  const from = words.word()
  const [kind, round] = [words.skip(3).word(), words.word()]
  const messages: readonly Message[] = [
    [`nomination in round ${round}`, `${election} 1 ${round} ${from}`],
    [`acknowledgment in round ${round}`, `${election} 2 ${round} ${from}`],
    [`announcement in round ${round}`, `${election} 4 ${round} `],
    [`agreement in round ${round}`, `${election} 5 ${round} ${from}`],
    ['the result', `${election} 6  `],
  ]
  return messages[kind] ?? ['message']
}

/** Names the machine and the first call, and never shows an argument. @returns null if the head is too short */
function machineCalls(words: XdrCursor, isCommand: boolean): string | null {
  const machine = words.text()
  // The version; for commands also the session and the first open number, and then the number of the call.
  const count = words.skip(isCommand ? 5 : 1).word()
  const name = words.skip(isCommand ? 2 : 0).text()
  if (machine === null || name === null) return null
  return `${isCommand ? 'command' : 'query'} ${name} of ${machine}${count > 1 ? `, and ${count - 1} more` : ''}`
}

/**
 * A reply does not name its program, and few of its bytes are fixed. So it is one only if its call was seen.
 * @param call - the packet with the call that `head` answers
 */
export function dissectRpc(head: PacketHead, call: PacketHead | null): Dissection | null {
  const start = parseRpcStart(head)
  const calling = start?.isCall ? head : call
  if (start === null || calling === null) return null
  const callCursor = cursorAtXid(calling).skip(3)
  const [program, version, procedure] = [callCursor.word(), callCursor.word(), callCursor.word()]
  if (Number.isNaN(procedure)) return null
  const names = procedureNames(program, version, procedure)
  const isRaftBatch = program === RAFT_PROGRAM && procedure === SEND
  const isVote = program === ELECTION_PROGRAM && procedure === SEND
  const xid = start.xid.toString(16).padStart(8, '0')
  // The names of `rpc/marks.ts`.
  const ofCall = `${start.isCall ? 'call' : 'answer'} ${program} ${xid}`
  const describe = (...[text, step = ofCall]: Message): Dissection => ({
    step: new RegExp(`^${step}$`),
    summary: `${names.program}: ${text}`,
    fields: [
      ['RPC', `${start.isCall ? 'call' : 'reply'} 0x${xid}`],
      ['program', `${names.program} (${program}), version ${version}`],
      ['procedure', `${names.procedure} (${procedure})`],
    ],
  })
  if (start.isCall) {
    // Credentials and verifier.
    callCursor.skip(1).skipOpaque().skip(1).skipOpaque()
    if (isVote) return describe(...electionMessage(callCursor))
    const hasCalls =
      program === MACHINE_PROGRAM &&
      (procedure === COMMANDS || procedure === QUERIES || procedure === TIMED_QUERIES)
    const calls = hasCalls ? machineCalls(callCursor, procedure === COMMANDS) : null
    if (!isRaftBatch) return describe(calls ?? `${names.procedure} call`)
    // The cluster, and the sender's id, name, address and port.
    callCursor.skip(4).skipOpaque().skipOpaque().skip(1)
    return describe(...raftMessages(callCursor, 'greeting'))
  }
  const reply = cursorAtXid(head).skip(2)
  const refusal = reply.word() === 1 ? 'denied' : REFUSALS[reply.skip(1).skipOpaque().word()]
  if (refusal) return describe(`${names.procedure} refused: ${refusal}`)
  if (isVote) return describe('receipt')
  return isRaftBatch
    ? describe(...raftMessages(reply.skip(1), 'empty reply'))
    : describe(`${names.procedure} reply`)
}

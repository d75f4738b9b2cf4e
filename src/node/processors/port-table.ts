/**
 * The ports that the processors of a node have, in memory that all share, so that `listen` gets its answer at once.
 *
 * A node can have 65,536 listeners and UDP sockets on explicit ports. The ephemeral ports are divided among the
 * threads. With `reusePort`, a client on the node itself is offered to its own thread first.
 */
import { formatAddress, isUnspecified, parseAddress } from '../../stack/base/address/address.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { PortClaim, PortClaims, PortOwner } from '../../stack/transport/port-claims.ts'
import { withLock } from '../tasks/lock.ts'

/** Most listeners and UDP sockets with a port of their own choice, of all processors together. */
export const CLAIMS_MAX = 65_536

const LOCK = 0
/** Word with the end of the rows that were ever used. */
const END = 1
/** A word for each `PLACE`, with the number of its rows. */
const ROWS_AT = 2
/** A word for each UDP port: the number of sockets that have it as an ephemeral one, and in the low byte their processor. */
const EPHEMERAL = ROWS_AT + 2 * 65_536
const ONE_SOCKET = 1 << 8
const FIRST_ROW = EPHEMERAL + 65_536

/** The words of a row. `PLACE` has protocol and port, and is 0 in a free row. */
const SLOT = 0
const ADDRESS = 1
const OWNER = 2
const PROCESSOR = 3
const FLAGS = 4
/** 1 for the first of an owner's listeners on any port, 2 for the second; 0 for other rows. */
const ORDINAL = 5
const ROW_WORDS = 6

const REUSES = 1
const RESERVES_ONLY = 2
const REUSE_PORT = 4
const UDP = 1 << 16
const ANY_ADDRESS = 0

export const makePortMemory = (): SharedArrayBuffer =>
  new SharedArrayBuffer((FIRST_ROW + CLAIMS_MAX * ROW_WORDS) * Int32Array.BYTES_PER_ELEMENT)

/** FNV-1a, made positive. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  return hash >>> 1 || 1
}

function addressWord(text: string | undefined): number {
  const address = typeof text === 'string' ? parseAddress(text) : null
  return address === null || isUnspecified(address) ? ANY_ADDRESS : hashOf(formatAddress(address))
}

/** Negative for programs of other processes. */
const ownerWord = ({ name, isAttached }: PortOwner): number => (isAttached ? -hashOf(name) : hashOf(name))

const inUse = ({ protocol }: PortClaim, port: number, processor: number): StackError =>
  new StackError(
    'ERR_ADDR_IN_USE',
    `another program has ${protocol.toUpperCase()} port ${port} on thread ${processor}`,
    { hint: 'choose another port, or end that program first' },
  )

function once(work: () => void): () => void {
  let isDone = false
  return () => {
    if (!isDone) work()
    isDone = true
  }
}

/** One processor's view of the table. */
export class PortTable implements PortClaims {
  opener: PortOwner = { name: '', isAlone: true }
  private readonly words: Int32Array
  private readonly processor: number

  constructor(memory: SharedArrayBuffer, processor: number) {
    this.words = new Int32Array(memory)
    this.processor = processor
  }

  take(claim: PortClaim, open: (port: number) => number): () => void {
    const row = withLock(this.words, LOCK, () => this.add(claim, open))
    return once(() => Atomics.sub(this.words, ROWS_AT + Atomics.exchange(this.words, row + SLOT, 0), 1))
  }

  has(protocol: PortClaim['protocol'], port: number): boolean {
    return Atomics.load(this.words, ROWS_AT + ((protocol === 'udp' ? UDP : 0) | port)) > 0
  }

  takeEphemeral(port: number): (() => void) | null {
    const { words } = this
    return withLock(this.words, LOCK, () => {
      if (this.has('udp', port)) return null
      // Only the processor that has the port in its share writes this word.
      words[EPHEMERAL + port] = (words[EPHEMERAL + port]! | this.processor) + ONE_SOCKET
      return once(() => Atomics.sub(words, EPHEMERAL + port, ONE_SOCKET))
    })
  }

  private add(claim: PortClaim, open: (port: number) => number): number {
    const { words } = this
    const protocol = claim.protocol === 'udp' ? UDP : 0
    const address = addressWord(claim.address)
    const flags =
      (claim.reuses ? REUSES : 0) | (claim.reusePort ? REUSE_PORT : 0) | (claim.onlyHolds ? RESERVES_ONLY : 0)
    let owner = ownerWord(claim.owner)
    const { ordinal, port: wanted } =
      claim.port === 0 && !claim.owner.isAlone ? this.anyPort(owner) : { ordinal: 0, port: claim.port }
    const others = wanted === 0 ? [] : this.rowsAt(protocol | wanted, address)
    if (claim.owner.joins) owner = others.map(row => words[row + OWNER]!).find(each => each < 0) ?? owner
    const other = others.find(row => this.excludes(row, owner, flags))
    if (other !== undefined) throw inUse(claim, wanted, words[other + PROCESSOR]!)
    const ephemeral = protocol === UDP ? words[EPHEMERAL + wanted]! : 0
    if (ephemeral >= ONE_SOCKET && ephemeral % ONE_SOCKET !== this.processor)
      throw inUse(claim, wanted, ephemeral % ONE_SOCKET)
    const row = this.freeRow()
    const slot = protocol | open(wanted)
    words.set([slot, address, owner, this.processor, flags, ordinal], row)
    Atomics.add(words, ROWS_AT + slot, 1)
    words[END] = Math.max(words[END]!, row + ROW_WORDS)
    return row
  }

  /** On its own processor TCP or UDP itself decides, and knows the addresses better. */
  private excludes(row: number, owner: number, flags: number): boolean {
    const { words } = this
    const its = words[row + FLAGS]!
    if (words[row + OWNER] === owner || (its & flags & (REUSES | REUSE_PORT)) !== 0) return false
    return words[row + PROCESSOR] !== this.processor || ((its | flags) & RESERVES_ONLY) !== 0
  }

  /** As in `node:cluster`, the n-th listener on any port gets the port of the other instances' n-th one. */
  private anyPort(owner: number): { ordinal: number; port: number } {
    const { words } = this
    const rows = this.rows(row => words[row + OWNER] === owner && words[row + ORDINAL] !== 0)
    const own = rows.filter(row => words[row + PROCESSOR] === this.processor).map(row => words[row + ORDINAL])
    let ordinal = 1
    // An attached program has a name of its own for each such listener.
    while (owner > 0 && own.includes(ordinal)) ordinal++
    const same = rows.find(row => words[row + ORDINAL] === ordinal)
    return { ordinal, port: same === undefined ? 0 : words[same + SLOT]! & 0xffff }
  }

  private rowsAt(slot: number, address: number): number[] {
    const { words } = this
    const overlaps = (its: number): boolean =>
      its === address || its === ANY_ADDRESS || address === ANY_ADDRESS
    return this.rows(row => words[row + SLOT] === slot && overlaps(words[row + ADDRESS]!))
  }

  private rows(matches: (row: number) => boolean): number[] {
    const { words } = this
    const found: number[] = []
    for (let row = FIRST_ROW; row < words[END]!; row += ROW_WORDS)
      if (words[row + SLOT] !== 0 && matches(row)) found.push(row)
    return found
  }

  private freeRow(): number {
    const { words } = this
    for (let row = FIRST_ROW; row < words.length; row += ROW_WORDS) if (words[row + SLOT] === 0) return row
    throw new StackError('ERR_NO_BUFFERS', `the threads of this node have ${CLAIMS_MAX} ports open`, {
      hint: 'close listeners or UDP sockets that you no longer need',
    })
  }
}

/**
 * Makes an assignment to a packet's field throw, with the call to use. JavaScript would ignore it in a sloppy-mode
 * file, and would let a guessed name read as undefined, so that a filter never matches.
 */
import { nearest } from '../../base/text/did-you-mean.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'

const SETTABLE =
  `source destination hopLimit trafficClass sourcePort destinationPort sequence acknowledgment tcpFlags
  window mss icmpIdentifier vlan`.split(/\s+/)
const HINTS: Readonly<Record<string, string>> = {
  mark: 'set it on the message, or on a Packet that has the message open',
  dropped: 'call packet.drop(reason)',
  payloadBytes: 'call packet.setPayload(bytes)',
  size: 'call packet.setPayload(bytes)',
}
/** Names that users know from other libraries, with the members to read and to call in their place. */
const FOREIGN_NAMES: Readonly<Record<string, readonly [read: string, set: string]>> = {
  payload: ['getPayload()', 'setPayload'],
  ttl: ['hopLimit', 'setHopLimit'],
  src: ['sourceIs(address)', 'setSource'],
  dst: ['destinationIs(address)', 'setDestination'],
  sport: ['sourcePort', 'setSourcePort'],
  dport: ['destinationPort', 'setDestinationPort'],
  srcPort: ['sourcePort', 'setSourcePort'],
  dstPort: ['destinationPort', 'setDestinationPort'],
  destPort: ['destinationPort', 'setDestinationPort'],
  sourceAddress: ['sourceIs(address)', 'setSource'],
  destinationAddress: ['destinationIs(address)', 'setDestination'],
  seq: ['sequence', 'setSequence'],
  ack: ['acknowledgment', 'setAcknowledgment'],
  flags: ['tcpFlags', 'setTcpFlags'],
}

function makeThrower(name: string, text: string): () => never {
  const refuse = (): never => {
    throw misuse(refuse, null, text)
  }
  return Object.defineProperty(refuse, 'name', { value: `packet.${name}` })
}

function hintFor(name: string): string {
  if (SETTABLE.includes(name)) return `call packet.set${name[0]!.toUpperCase()}${name.slice(1)}(value)`
  return HINTS[name] ?? 'change the bytes with packet.set8 or set16'
}

/** Gives each getter of a class a setter that throws. So do `source` and `destination`, which look like fields. */
export function refuseAssignments(prototype: object): void {
  for (const [name, { get, set, value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    const getter = get ?? (SETTABLE.includes(name) ? () => value : undefined)
    if (getter === undefined || set !== undefined) continue
    const refuse = makeThrower(name, `an assignment does not change the packet; ${hintFor(name)}`)
    Object.defineProperty(prototype, name, { get: getter, set: refuse })
  }
}

/** Shorter names are too often near a member by chance, such as a user's own `tag`. */
const MISSPELT_LETTERS_MIN = 6

const membersOf = (object: object | null): string[] =>
  object === null || object === Object.prototype
    ? []
    : [...Object.getOwnPropertyNames(object), ...membersOf(Object.getPrototypeOf(object))]

/** Ends the chain of prototypes, so only a name that a packet lacks comes here. */
function readMissing(target: object, name: string | symbol, packet: object): unknown {
  if (name in target || typeof name !== 'string' || name.length < MISSPELT_LETTERS_MIN)
    return Reflect.get(target, name, packet)
  const members = membersOf(Object.getPrototypeOf(packet)).filter(member => !(member in FOREIGN_NAMES))
  const meant = nearest(name, members)
  if (meant === null) return undefined
  const error = new TypeError(`packet.${name}: there is no such field; did you mean packet.${meant}?`)
  Error.captureStackTrace(error, readMissing)
  throw error
}

/**
 * Makes guessed and misspelt names throw. They are on a prototype of their own, so that they are no members of the
 * class.
 */
export function rejectUnknownNames(prototype: object): void {
  const guesses = Object.create(new Proxy({}, { get: readMissing }))
  for (const [name, [read, set]] of Object.entries(FOREIGN_NAMES)) {
    const refuse = makeThrower(name, `there is no such field; use packet.${read} and packet.${set}(value)`)
    Object.defineProperty(guesses, name, { get: refuse, set: refuse })
  }
  Object.setPrototypeOf(prototype, guesses)
}

/** Finds a getter, so that the stack trace of its error can begin at its caller. */
export function getterOf(object: object, name: string): Call {
  return Object.getOwnPropertyDescriptor(object, name)?.get ?? getterOf(Object.getPrototypeOf(object), name)
}

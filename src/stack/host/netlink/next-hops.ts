/** The objects of `ip nexthop`. @see linux/nexthop.h */
import { StackError } from '../../base/errors.ts'
import type { LinkControl } from './links.ts'
import {
  attributeBytes,
  attributeU32,
  LITTLE_ENDIAN,
  NetlinkWriter,
  NLM_F_ACK,
  NLM_F_CREATE,
  NLM_F_DUMP,
  NLM_F_REPLACE,
  parseAttributes,
} from './netlink.ts'

const [RTM_NEWNEXTHOP, RTM_GETNEXTHOP, NHMSG_SIZE] = [104, 106, 8]
const [NHA_ID, NHA_GROUP, NHA_ENCAP, NHA_RES_GROUP] = [1, 2, 8, 12]
/** The last attribute of a resilient group that is a setting. Later ones report a state, also in the object itself. */
const NHA_RES_GROUP_UNBALANCED_TIMER = 3
const MEMBER_BYTES = 8
const RTNH_F_ONLINK = 4
/** The protocols `unspec`, `boot` and `static`. The others belong to routing daemons. */
const MANUAL_PROTOCOLS = [0, 3, 4]

export interface NextHop {
  readonly id: number
  /** The ids of a group's members; none for a single hop. */
  readonly members: readonly number[]
  /** The kernel's description, in base64. */
  readonly message: string
}

/** The entries of a group, each a `struct nexthop_grp`. */
function parseGroupMembers(group: DataView | undefined): DataView[] {
  if (group === undefined) return []
  const entryAt = (i: number) => new DataView(group.buffer, group.byteOffset + i * MEMBER_BYTES, MEMBER_BYTES)
  return Array.from({ length: group.byteLength / MEMBER_BYTES }, (_, i) => entryAt(i))
}

/** Lists the objects that no routing daemon has made. Linux before 5.3 has none. */
export function listNextHops(control: LinkControl): NextHop[] {
  try {
    const replies = control.request('list next hops', sequence =>
      new NetlinkWriter(RTM_GETNEXTHOP, NLM_F_DUMP, sequence).fixed(NHMSG_SIZE, () => {}).finish(),
    )
    const byHand = replies.filter(({ body }) => MANUAL_PROTOCOLS.includes(body.getUint8(2)))
    return byHand.map(({ body }) => {
      const attributes = parseAttributes(body, NHMSG_SIZE)
      return {
        id: attributeU32(attributes.get(NHA_ID), 0),
        members: parseGroupMembers(attributes.get(NHA_GROUP)).map(member => attributeU32(member, 0)),
        message: Buffer.from(attributeBytes(body)).toString('base64'),
      }
    })
  } catch (error) {
    if (error instanceof StackError && error.code === 'ERR_NOT_SUPPORTED') return []
    throw error
  }
}

function encodeRestore(
  sequence: number,
  hop: NextHop,
  existingIds: ReadonlySet<number>,
  flags: number,
): Uint8Array {
  const body = new DataView(Uint8Array.from(Buffer.from(hop.message, 'base64')).buffer)
  const writer = new NetlinkWriter(RTM_NEWNEXTHOP, NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE, sequence)
  // The kernel refuses a scope, and the flags that report a state.
  writer.fixed(NHMSG_SIZE, (view, at) => {
    view.setUint8(at, body.getUint8(0))
    view.setUint8(at + 2, body.getUint8(2))
    view.setUint32(at + 4, (body.getUint32(4, LITTLE_ENDIAN) & RTNH_F_ONLINK) | flags, LITTLE_ENDIAN)
  })
  for (const [type, value] of parseAttributes(body, NHMSG_SIZE)) {
    if (type === NHA_GROUP) {
      const members = parseGroupMembers(value).filter(member => existingIds.has(attributeU32(member, 0)))
      writer.bytes(type, Buffer.concat(members.map(attributeBytes)))
    } else if (type === NHA_ENCAP || type === NHA_RES_GROUP) {
      const parts = [...parseAttributes(value, 0)].filter(
        ([part]) => type === NHA_ENCAP || part <= NHA_RES_GROUP_UNBALANCED_TIMER,
      )
      writer.nested(type, nested => {
        for (const [part, bytes] of parts) nested.bytes(part, attributeBytes(bytes))
      })
    } else if (type < NHA_RES_GROUP) writer.bytes(type, attributeBytes(value))
  }
  return writer.finish()
}

/** Adds an object as the kernel listed it. @param existingIds - a group gets only the members with these ids */
export function restoreNextHop(control: LinkControl, hop: NextHop, existingIds: ReadonlySet<number>): void {
  control.requestWithGateway(`restore the next hop ${hop.id}`, (sequence, isOnLink) =>
    encodeRestore(sequence, hop, existingIds, isOnLink ? RTNH_F_ONLINK : 0),
  )
}

/** Reserves entries in the kernel's neighbour table. @see neigh_add and neigh_alloc, net/core/neighbour.c */
import { addressText } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import type { LinkControl } from './links.ts'
import {
  attributeBytes,
  LITTLE_ENDIAN,
  NetlinkWriter,
  NLM_F_ACK,
  NLM_F_CREATE,
  NLM_F_DUMP,
  NLM_F_EXCL,
  parseAttributes,
} from './netlink.ts'
import { familyOf } from './rtnetlink.ts'

const [RTM_NEWNEIGH, RTM_GETNEIGH, NDMSG_SIZE] = [28, 30, 12]
const [NDA_DST, NDA_LLADDR] = [1, 2]
const [NUD_NONE, NUD_STALE, NUD_NOARP, NUD_PERMANENT] = [0, 0x04, 0x40, 0x80]
const NTF_EXT_LEARNED = 0x10
/** Maximum entries per request. If the kernel refuses them all, its answers still fit in the socket buffer. */
const ENTRIES_PER_BATCH = 64

export interface NeighbourEntry {
  /** Index of the link. */
  readonly link: number
  readonly address: Uint8Array
  /** Absent while the address is not resolved. */
  readonly hardwareAddress?: Uint8Array
}

const keyOf = ({ link, address }: NeighbourEntry): string => `${link} ${addressText(address)}`

/** The entries of one family, by key. Null stands for an entry that is reserved already, or that a user has set. */
function listNeighbours(control: LinkControl, family: number): Map<string, NeighbourEntry | null> {
  const replies = control.request('list neighbours', sequence =>
    new NetlinkWriter(RTM_GETNEIGH, NLM_F_DUMP, sequence)
      .fixed(NDMSG_SIZE, (view, at) => view.setUint8(at, family))
      .finish(),
  )
  const entries = new Map<string, NeighbourEntry | null>()
  for (const { body } of replies) {
    const attributes = parseAttributes(body, NDMSG_SIZE)
    const hardwareAddress = attributes.get(NDA_LLADDR)
    const entry = {
      link: body.getInt32(4, LITTLE_ENDIAN),
      address: attributeBytes(attributes.get(NDA_DST)!),
      ...(hardwareAddress && { hardwareAddress: attributeBytes(hardwareAddress) }),
    }
    const isFixed = (body.getUint16(8, LITTLE_ENDIAN) & (NUD_PERMANENT | NUD_NOARP)) !== 0
    const isReserved = (body.getUint8(10) & NTF_EXT_LEARNED) !== 0
    entries.set(keyOf(entry), isFixed || isReserved ? null : entry)
  }
  return entries
}

function encodeReservation(sequence: number, entry: NeighbourEntry, flags: number): Uint8Array {
  const { link, address, hardwareAddress } = entry
  const writer = new NetlinkWriter(RTM_NEWNEIGH, NLM_F_CREATE | flags, sequence)
  writer.fixed(NDMSG_SIZE, (view, at) => {
    view.setUint8(at, familyOf(address))
    view.setInt32(at + 4, link, LITTLE_ENDIAN)
    view.setUint16(at + 8, hardwareAddress === undefined ? NUD_NONE : NUD_STALE, LITTLE_ENDIAN)
    view.setUint8(at + 10, NTF_EXT_LEARNED)
  })
  writer.bytes(NDA_DST, address)
  if (hardwareAddress !== undefined) writer.bytes(NDA_LLADDR, hardwareAddress)
  return writer.finish()
}

function sendReservations(control: LinkControl, entries: readonly NeighbourEntry[], flags: number): void {
  for (let at = 0; at < entries.length; at += ENTRIES_PER_BATCH) {
    const some = entries.slice(at, at + ENTRIES_PER_BATCH)
    const flagsAt = (i: number): number => flags | (i === some.length - 1 ? NLM_F_ACK : 0)
    control.request('reserve neighbour entries', sequence =>
      Buffer.concat(some.map((entry, i) => encodeReservation(sequence, entry, flagsAt(i)))),
    )
  }
}

/**
 * Makes entries with the flag `extern_learn`, which do not count towards `gc_thresh3`. Unlike permanent ones, they are
 * filled and kept up to date by ARP and neighbour discovery. An existing entry keeps its hardware address.
 * @param wanted - entries of one family
 */
export function reserveEntries(control: LinkControl, wanted: readonly NeighbourEntry[]): void {
  // To list one namespace's entries, the kernel walks through those of all namespaces. Mostly none exists yet.
  try {
    sendReservations(control, wanted, NLM_F_EXCL)
    return
  } catch (error) {
    if (!(error instanceof StackError && error.code === 'ERR_ALREADY')) throw error
  }
  const existing = listNeighbours(control, familyOf(wanted[0]!.address))
  const entries = wanted.flatMap(entry => {
    const found = existing.get(keyOf(entry))
    return found === null ? [] : (found ?? entry)
  })
  sendReservations(control, entries, 0)
}

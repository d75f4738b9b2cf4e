/**
 * The module "filter": a filter of its own on one link, of packets or of Ethernet frames. Packets that go up pass the
 * hooks prerouting and input; those that go down, output and postrouting. Frames that carry no IP pass.
 */

import { StackError } from '../../base/errors.ts'
import { isTagType, TAG_BYTES } from '../../base/vlan.ts'
import { ETHERNET_HEADER_SIZE, ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../../base/wire.ts'
import { hasNoPackets, needsLinkError } from '../../checks/hosted-driver.ts'
import { instanceName } from '../../checks/instance.ts'
import { SHORTAGES } from '../../streams/health/drops.ts'
import { CTL_LINK_INFO, controlCode, LINK_FRAMES, readLinkInfo } from '../../streams/link-info.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_GSO_UDP } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../streams/module.ts'
import { putnext, qreply } from '../../streams/putnext.ts'
import { canputnext, type Queue } from '../../streams/queue.ts'
import { ACCEPT, PATH_INPUT, PATH_OUTPUT, REJECT } from './compile.ts'
import { F_DESTINATION } from './fields.ts'
import { type FilteredLink, filteredLink, HOLD, NO_LINK, pathOf, RuleFilter } from './filter.ts'
import { packetBytes, shortAt, splitDatagrams } from './packet-bounds.ts'
import { makeRejectReply } from './reject-reply.ts'

const MAC_BYTES = 6
const VLAN_TAGS_MAX = 4
/** Results of {@link ipOffset}. */
const NOT_IP = -1
const MALFORMED = -2

export class LinkFilter {
  readonly filter: RuleFilter
  readonly link: FilteredLink
  /** Whether messages are Ethernet frames, as the link last reported. */
  hasFrames = false
  readonly filterUp: (mp: Mblk) => void
  readonly filterDown: (mp: Mblk) => void

  /** @param q - the read queue */
  constructor(filter: RuleFilter, q: Queue<LinkFilter>) {
    this.filter = filter
    this.link = filteredLink(1, q.stream.name)
    this.filterUp = mp => filterPacket(q, mp, PATH_INPUT)
    this.filterDown = mp => filterPacket(q.other, mp, PATH_OUTPUT)
  }

  /** Checks new settings. @returns a function that lets them take effect */
  prepare(options: unknown): () => void {
    const { rules } = readOptions(options, ['rules'])
    return rules === undefined ? () => {} : this.filter.prepare(rules, 'rules', true)
  }
}

function readOptions(options: unknown, keys: readonly string[]): { rules?: string; connections?: number } {
  const given = options ?? {}
  const isRight =
    typeof given === 'object' &&
    !Array.isArray(given) &&
    Object.keys(given).every(key => keys.includes(key)) &&
    (!('rules' in given) || typeof given.rules === 'string')
  if (isRight) return given
  throw new StackError('ERR_BAD_CONFIG', `filter: the settings are ${keys.join(' and ')}`, {
    hint: 'as in {filter: {rules: "table inet filter { … }"}}',
  })
}

export const filterModule: ModuleInfo<LinkFilter> = builtIn({
  name: 'filter',
  hiwat: 65_536,
  lowat: 16_384,
  open: (q, options) => {
    if (hasNoPackets(q.stream)) throw needsLinkError('filter is for links', q.stream.driver.name)
    const { rules = '', connections } = readOptions(options, ['rules', 'connections'])
    const filter = new RuleFilter(q.stream.runtime, connections, instanceName(q))
    filter.links = () => [[q.stream.name, q.other]]
    filter.change(rules, 'rules')
    filter.joinSiblings((mp, pathKey) =>
      offer(pathOf(pathKey) === PATH_INPUT ? q : q.other, mp, pathOf(pathKey)),
    )
    return new LinkFilter(filter, q)
  },
  close: q => q.state.filter.close(),
  read: { put: readPut },
  write: { put: (q, mp) => (mp.type === M_DATA ? filterPacket(q, mp, PATH_OUTPUT) : putnext(q, mp)) },
  configure: (q, options) => q.state.prepare(options)(),
  counters: ({ filter }) => filter.counters,
})

function readPut(q: Queue<LinkFilter>, mp: Mblk): void {
  if (mp.type === M_DATA) return filterPacket(q, mp, PATH_INPUT)
  const info = controlCode(mp) === CTL_LINK_INFO ? readLinkInfo(mp) : null
  if (info !== null) q.state.hasFrames = (info.capabilities & LINK_FRAMES) !== 0
  putnext(q, mp)
}

/** The position of the IP header in a frame, behind any VLAN tags. */
function ipOffset(mp: BorrowedMblk, size: number): number {
  for (
    let tags = 0, at = ETHERNET_HEADER_SIZE;
    tags <= VLAN_TAGS_MAX && at <= size;
    tags++, at += TAG_BYTES
  ) {
    const type = shortAt(mp, at - 2)
    if (type === ETHERTYPE_IPV4 || type === ETHERTYPE_IPV6)
      return at < size && byteAt(mp, at) >> 4 === (type === ETHERTYPE_IPV4 ? 4 : 6) ? at : MALFORMED
    if (!isTagType(type)) return NOT_IP
  }
  return MALFORMED
}

/** @param mp - consumed */
function filterPacket(q: Queue<LinkFilter>, mp: Mblk, path: number): void {
  const { filter, link, hasFrames } = q.state
  if (!filter.isActive) return putnext(q, mp)
  const size = mp.cont === null ? mp.wptr - mp.rptr : messageBytes(mp)
  const offset = hasFrames ? ipOffset(mp, size) : 0
  if (offset === NOT_IP) return putnext(q, mp)
  const isUp = path === PATH_INPUT
  if ((mp.offload & OFFLOAD_GSO_UDP) !== 0)
    return splitDatagrams(filter.counters, mp, offset, isUp ? q.state.filterUp : q.state.filterDown)
  const isForMany = hasFrames && offset > 0 && (byteAt(mp, 0) & 1) === 1
  const length = packetBytes(mp, offset, size)
  const verdict = filter.judge(
    mp,
    Math.max(offset, 0),
    length,
    path,
    isUp ? link : NO_LINK,
    isUp ? NO_LINK : link,
    isForMany,
  )
  if (verdict === HOLD) return hold(q, mp, path)
  if (verdict === ACCEPT) {
    filter.releaseFragments()
    return putnext(q, mp)
  }
  if (verdict === REJECT && canputnext(q.other)) sendReject(q, mp, offset)
  freemsg(mp)
  filter.releaseFragments()
}

function offer(q: Queue<LinkFilter>, mp: Mblk, path: number): boolean {
  if (!canputnext(q)) return false
  filterPacket(q, mp, path)
  return true
}

function hold(q: Queue<LinkFilter>, mp: Mblk, path: number): void {
  q.state.filter.hold(mp, held => filterPacket(q, held, path))
}

/** Sends the answer of `reject` back the way that the packet came. */
function sendReject(q: Queue<LinkFilter>, mp: BorrowedMblk, offset: number): void {
  const { packet, evaluation } = q.state.filter
  const reply = makeRejectReply(mp.dblk.arena, packet, evaluation.rejection, evaluation.fields, F_DESTINATION)
  if (reply === null) return void q.stream.runtime.drops.at(SHORTAGES, 'filter')['no-buffers']++
  reply.rptr -= offset
  // The frame's header, with its two addresses exchanged.
  for (let i = 0; i < offset; i++)
    reply.dblk.bytes[reply.rptr + i] = byteAt(mp, i < 2 * MAC_BYTES ? (i + MAC_BYTES) % (2 * MAC_BYTES) : i)
  qreply(q, reply)
}

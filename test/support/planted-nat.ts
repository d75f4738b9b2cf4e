/** A NAT by hand that is right unless a mistake is planted. It shares no code with the kit or the judge. */
import { addressBytes } from '../../src/stack/base/address/address.ts'
import * as streams from '../../src/stack/checks/index.ts'
import { chainOf, flat } from '../../src/stack/checks/testing/messages.ts'

export const NAT_OPTIONS = { inside: ['10.1.0.10', 'fd01::10'], outside: ['192.0.2.99', 'fd02::1234'] }

const folded = (sum: number): number => ((sum + 0xffff * 64 - 1) % 0xffff) + 1
const sumOf = (bytes: Uint8Array): number =>
  folded(bytes.reduce((sum, byte, i) => sum + (i & 1 ? byte : byte << 8), 0))
const mend = (p: Buffer, at: number, by: number): number =>
  p.writeUInt16BE(folded(p.readUInt16BE(at) - by), at)

function layoutOf(p: Buffer): { v6: boolean; protocol: number; at: number; offset: number; more: boolean } {
  if (p[0]! >> 4 === 4)
    return {
      v6: false,
      protocol: p[9]!,
      at: 4 * (p[0]! & 15),
      offset: p.readUInt16BE(6) & 0x1fff,
      more: (p[6]! & 32) > 0,
    }
  const fragment = p[6] === 44 ? p.readUInt16BE(42) : 0
  const isLonger = p[6] === 44 || p[6] === 60
  return {
    v6: true,
    protocol: p[isLonger ? 40 : 6]!,
    at: isLonger ? 48 : 40,
    offset: fragment >> 3,
    more: (fragment & 1) > 0,
  }
}

/** @returns whether the packet has the NAT's address */
function translate(p: Buffer, mp: streams.Mblk, isUp: boolean, mistake: string, isQuote = false): boolean {
  const { v6, protocol, at, offset, more } = layoutOf(p)
  const pair = [NAT_OPTIONS.inside, NAT_OPTIONS.outside].map(both => addressBytes(both[Number(v6)]!))
  const [from, to] = (isUp ? pair.reverse() : pair) as [Uint8Array, Uint8Array]
  const field = (v6 ? 8 : 12) + (isUp !== isQuote ? to.length : 0)
  if (!p.subarray(field, field + to.length).equals(from)) return false
  if (offset > 0 && mistake === 'skips later fragments') return false
  p.set(to, field)
  const by = sumOf(to) - sumOf(from)
  if (!v6 && mistake !== (isQuote ? 'quoted header sum' : 'header sum')) mend(p, 10, by)
  const sumAt = (mistake === 'ignores IP options' && !v6 ? 20 : at) + ({ 6: 16, 17: 6 }[protocol] ?? 2)
  if ((offset > 0 && mistake !== 'mends later fragments') || sumAt + 2 > p.length) return true
  if (!isQuote && offset === 0 && protocol === (v6 ? 58 : 1) && p[at] === (v6 ? 1 : 3)) {
    const quote = p.subarray(at + 8)
    const before = sumOf(quote)
    translate(quote, mp, isUp, mistake, true)
    mend(p, sumAt, sumOf(quote) - before)
  }
  const forgets = {
    'only IPv6': v6,
    'only ICMPv6': protocol === 58,
    'only up': isUp,
    'only down': !isUp,
    'only quoted': isQuote,
    'only first fragments': more,
    'only odd cuts': mp.cont !== null && (mp.wptr - mp.rptr) % 2 === 1,
    'trusts CSUM_VALID': mp.offload === streams.OFFLOAD_CSUM_VALID,
  }[mistake]
  const hasNone = protocol === 17 && p.readUInt16BE(sumAt) === 0 && mistake !== 'mends an absent UDP sum'
  if (forgets || hasNone || protocol === 1) return true
  mend(p, sumAt, mp.offload & streams.OFFLOAD_CSUM_NEEDED && mistake !== 'unfinished as finished' ? -by : by)
  if (mistake === 'sends a zero sum' && p.readUInt16BE(sumAt) === 0xffff) p.writeUInt16BE(0, sumAt)
  if (mistake === 'UDP length' && protocol === 17) mend(p, at + 4, 1)
  return true
}

export function plantedNat(mistake = ''): streams.AnyModule {
  const put = (q: streams.AnyQueue, mp: streams.Mblk): void => {
    const p = Buffer.from(flat(mp))
    if (mp.type !== streams.M_DATA || p.length < 28 || !translate(p, mp, q.isRead, mistake))
      return streams.putnext(q, mp)
    const out = chainOf(mp.dblk.arena, p)
    streams.copyHead(out, mp)
    if (mistake === 'adds a trailer') out.wptr += 4
    if (mistake === 'cuts IPv6 short' && p[0]! >> 4 === 6) out.wptr--
    if (mistake === 'moves csumStart') out.csumStart += 4
    if (mistake === 'loses CSUM_NEEDED') out.offload &= ~streams.OFFLOAD_CSUM_NEEDED
    if (mistake === 'loses gsoSize' || mistake === 'loses GSO') out.gsoSize = 0
    if (mistake === 'loses GSO') out.offload &= ~streams.OFFLOAD_GSO
    if (mistake === 'writes in place') mp.dblk.bytes.set(p.subarray(0, mp.wptr - mp.rptr), mp.rptr)
    if (mistake === 'writes in front') mp.dblk.bytes[mp.rptr - 1]! ^= 1
    if (mistake === 'writes behind its own block' && streams.isUnique(mp) && mp.cont)
      mp.cont.dblk.bytes[mp.cont.rptr]! ^= 1
    streams.freemsg(mp)
    streams.putnext(q, out)
  }
  return { name: 'nat', hiwat: 65_536, lowat: 0, open: () => null, close() {}, read: { put }, write: { put } }
}

/** Encodes the rtnetlink messages that redirect a link's frames. @see tc-u32(8), tc-mirred(8), linux/pkt_cls.h */
import { LITTLE_ENDIAN, NetlinkWriter, NLM_F_ACK, NLM_F_CREATE } from './netlink/netlink.ts'

const [RTM_NEWQDISC, RTM_NEWTFILTER, RTM_DELTFILTER] = [36, 44, 45]
const [TCMSG_SIZE, SELECTOR_SIZE, KEY_SIZE, MIRRED_SIZE] = [20, 16, 16, 28]
const [TCA_KIND, TCA_OPTIONS, TCA_U32_SEL, TCA_U32_ACT, TCA_U32_INDEV, TCA_MIRRED_PARMS] = [1, 2, 5, 7, 8, 2]
const [TC_U32_TERMINAL, TC_ACT_STOLEN, TCA_EGRESS_REDIR, TCA_INGRESS_REDIR] = [1, 4, 1, 3]
const PARENTS = { clsact: 0xffff_fff1, ingress: 0xffff_fff2, egress: 0xffff_fff3 }
const CLSACT_HANDLE = 0xffff_0000
/** A priority after those that tc(8) chooses. */
const LAST_PRIORITY = 0xff00
/** A priority for a filter that must come before those. */
export const FIRST_PRIORITY = LAST_PRIORITY - 0x100
/** ETH_P_ALL in network byte order. */
const ALL_PROTOCOLS = LITTLE_ENDIAN ? 0x0300 : 0x0003

export type TcHook = 'ingress' | 'egress'

/** A condition on the 32 bits at an offset from the IP header. */
export interface FilterKey {
  readonly at: number
  readonly value: number
  readonly mask: number
}

/** Sends the frames that match all keys out through a link, or lets that link receive them. */
interface Redirection {
  readonly to: number
  readonly keys?: readonly FilterKey[]
  readonly isReceived?: boolean
}

function message(
  type: number,
  sequence: number,
  link: number,
  parent: keyof typeof PARENTS,
  priority = LAST_PRIORITY,
): NetlinkWriter {
  const flags = type === RTM_DELTFILTER ? NLM_F_ACK : NLM_F_ACK | NLM_F_CREATE
  return new NetlinkWriter(type, flags, sequence).fixed(TCMSG_SIZE, (view, at) => {
    view.setInt32(at + 4, link, LITTLE_ENDIAN)
    view.setUint32(at + 12, PARENTS[parent], LITTLE_ENDIAN)
    if (parent === 'clsact') view.setUint32(at + 8, CLSACT_HANDLE, LITTLE_ENDIAN)
    else view.setUint32(at + 16, priority * 0x1_0000 + ALL_PROTOCOLS, LITTLE_ENDIAN)
  })
}

export const encodeClsact = (sequence: number, link: number): Uint8Array =>
  message(RTM_NEWQDISC, sequence, link, 'clsact').string(TCA_KIND, 'clsact').finish()

export const encodeFiltersDelete = (
  sequence: number,
  link: number,
  hook: TcHook,
  priority?: number,
): Uint8Array => message(RTM_DELTFILTER, sequence, link, hook, priority).finish()

/** @param rule - lets the frames pass that came from a link, or redirects frames */
export function encodeFilter(
  sequence: number,
  link: number,
  hook: TcHook,
  rule: { readonly from: string } | Redirection,
  priority?: number,
): Uint8Array {
  const writer = message(RTM_NEWTFILTER, sequence, link, hook, priority).string(TCA_KIND, 'u32')
  writer.nested(TCA_OPTIONS, () => {
    writer.bytes(TCA_U32_SEL, encodeSelector(('to' in rule && rule.keys) || []))
    if ('from' in rule) writer.string(TCA_U32_INDEV, rule.from)
    else writer.nested(TCA_U32_ACT, () => writer.nested(1, () => writeMirred(writer, rule)))
  })
  return writer.finish()
}

/** A selector without keys matches every frame. */
function encodeSelector(keys: readonly FilterKey[]): Uint8Array {
  const selector = new Uint8Array(SELECTOR_SIZE + KEY_SIZE * keys.length)
  selector.set([TC_U32_TERMINAL, 0, keys.length])
  for (const [i, { at, value, mask }] of keys.entries()) {
    const key = new DataView(selector.buffer, SELECTOR_SIZE + KEY_SIZE * i)
    key.setInt32(0, mask)
    key.setInt32(4, value & mask)
    key.setInt32(8, at, LITTLE_ENDIAN)
  }
  return selector
}

function writeMirred(writer: NetlinkWriter, { to, isReceived }: Redirection): void {
  const view = new DataView(new ArrayBuffer(MIRRED_SIZE))
  view.setInt32(8, TC_ACT_STOLEN, LITTLE_ENDIAN)
  view.setInt32(20, isReceived ? TCA_INGRESS_REDIR : TCA_EGRESS_REDIR, LITTLE_ENDIAN)
  view.setUint32(24, to, LITTLE_ENDIAN)
  writer.string(TCA_KIND, 'mirred')
  writer.nested(TCA_OPTIONS, () => writer.bytes(TCA_MIRRED_PARMS, new Uint8Array(view.buffer)))
}

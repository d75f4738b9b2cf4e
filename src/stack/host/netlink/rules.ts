/** Encodes the rtnetlink messages that add and remove routing rules. @see ip-rule(8) */
import { NetlinkWriter, NLM_F_ACK, NLM_F_CREATE, NLM_F_EXCL } from './netlink.ts'

const [RTM_NEWRULE, RTM_DELRULE, RULE_HEADER_SIZE, FR_ACT_TO_TABLE, FR_ACT_BLACKHOLE] = [32, 33, 12, 1, 6]
const [FRA_DST, FRA_IIFNAME, FRA_PRIORITY] = [1, 3, 6]
const TABLES = { main: 254, local: 255 }

export interface LookupRule {
  /** AF_INET or AF_INET6 */
  readonly family: number
  readonly priority: number
  /** Null for a rule that drops the packets. */
  readonly table: keyof typeof TABLES | null
  /** Restricts the rule to what the namespace itself sends to this address. */
  readonly sentTo?: Uint8Array
}

export function encodeLookupRule(sequence: number, rule: LookupRule, isOn: boolean): Uint8Array {
  const { family, priority, table, sentTo } = rule
  const flags = isOn ? NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL : NLM_F_ACK
  const writer = new NetlinkWriter(isOn ? RTM_NEWRULE : RTM_DELRULE, flags, sequence)
  writer.fixed(RULE_HEADER_SIZE, (view, at) => {
    view.setUint8(at, family)
    view.setUint8(at + 1, (sentTo?.length ?? 0) * 8)
    if (table !== null) view.setUint8(at + 4, TABLES[table])
    view.setUint8(at + 7, table === null ? FR_ACT_BLACKHOLE : FR_ACT_TO_TABLE)
  })
  if (sentTo !== undefined) writer.bytes(FRA_DST, sentTo).string(FRA_IIFNAME, 'lo')
  return writer.u32(FRA_PRIORITY, priority).finish()
}

/** Offloads of the kernel's interfaces, as `ethtool -K` sets them. @see Documentation/networking/ethtool-netlink */
import {
  attributeBytes,
  LITTLE_ENDIAN,
  type NetlinkMessage,
  NetlinkWriter,
  NLM_F_ACK,
  NLMSG_ERROR,
  parseAcknowledgement,
  parseAttributes,
  parseMessages,
} from './netlink/netlink.ts'
import type { ShimNamespaces, ShimPorts } from './shim.ts'

const NETLINK_GENERIC = 16
const GENERIC_HEADER_BYTES = 4
const REPLY_BYTES = 16_384
// The generic netlink controller, which maps family names to numbers.
const CONTROLLER = 0x10
const GET_FAMILY = 3
const FAMILY_ID = 1
const FAMILY_NAME = 2
// The family "ethtool".
const GET_FEATURES = 11
const SET_FEATURES = 12
const HEADER = 1
const HEADER_DEVICE = 2
const HEADER_FLAGS = 3
const OMIT_REPLY = 2
const WANTED = 3
const ACTIVE = 4
const BITS = 3
const BIT = 1
const BIT_NAME = 2

const request = (family: number, command: number, flags: number): NetlinkWriter =>
  new NetlinkWriter(family, flags, 1).fixed(GENERIC_HEADER_BYTES, (view, at) => {
    view.setUint8(at, command)
    view.setUint8(at + 1, 1)
  })

/** Sends one request to the family "ethtool". @returns undefined if the kernel lacks it, as those before 5.6 do */
function queryEthtool(
  shim: ShimNamespaces & ShimPorts,
  namespace: string,
  encode: (family: number) => NetlinkWriter,
): NetlinkMessage | undefined {
  const fd = shim.netlinkOpen(namespace, NETLINK_GENERIC)
  if (fd < 0) return undefined
  const transact = (writer: NetlinkWriter): NetlinkMessage | undefined => {
    const reply = new Uint8Array(REPLY_BYTES)
    return parseMessages(reply.subarray(0, Math.max(0, shim.netlinkTalk(fd, writer.finish(), reply))))[0]
  }
  try {
    const found = transact(request(CONTROLLER, GET_FAMILY, 0).string(FAMILY_NAME, 'ethtool'))
    const id =
      found?.type === CONTROLLER
        ? parseAttributes(found.body, GENERIC_HEADER_BYTES).get(FAMILY_ID)
        : undefined
    return id && transact(encode(id.getUint16(0, LITTLE_ENDIAN)))
  } finally {
    shim.fdClose(fd)
  }
}

/**
 * @param namespace - path of the network namespace; '' for the current one
 * @param feature - as `ethtool -k` names it
 * @returns false if the kernel refuses, as those before 5.7 do
 */
export function turnOffFeature(
  shim: ShimNamespaces & ShimPorts,
  namespace: string,
  device: string,
  feature: string,
): boolean {
  const reply = queryEthtool(shim, namespace, family =>
    request(family, SET_FEATURES, NLM_F_ACK)
      .nested(HEADER, header => header.string(HEADER_DEVICE, device).u32(HEADER_FLAGS, OMIT_REPLY))
      // A bit that is named without a value is cleared.
      .nested(WANTED, set =>
        set.nested(BITS, bits => bits.nested(BIT, bit => bit.string(BIT_NAME, feature))),
      ),
  )
  return reply?.type === NLMSG_ERROR && parseAcknowledgement(reply).errno === 0
}

/** Needs no privilege. @returns those of `features` that are on; none if the kernel does not report them */
export function activeFeatures(
  shim: ShimNamespaces & ShimPorts,
  namespace: string,
  device: string,
  features: readonly string[],
): string[] {
  const reply = queryEthtool(shim, namespace, family =>
    request(family, GET_FEATURES, 0).nested(HEADER, header => header.string(HEADER_DEVICE, device)),
  )
  if (reply === undefined || reply.type === NLMSG_ERROR) return []
  // This attribute names only the features that are on, each with a closing zero byte.
  const active = parseAttributes(reply.body, GENERIC_HEADER_BYTES).get(ACTIVE)
  const names = Buffer.from(active === undefined ? [] : attributeBytes(active))
  return features.filter(feature => names.includes(`${feature}\0`))
}

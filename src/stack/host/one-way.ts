/** Encodes the rtnetlink messages that cut a link one way. @see rtnetlink(7) */
import { LITTLE_ENDIAN, NetlinkWriter, NLM_F_ACK, NLM_F_CREATE, NLM_F_REPLACE } from './netlink/netlink.ts'
import { familyOf } from './netlink/rtnetlink.ts'

const [RTM_NEWNEIGH, RTM_NEWQDISC, RTM_DELQDISC] = [28, 36, 37]
const [NDMSG_SIZE, TCMSG_SIZE] = [12, 20]
const [NDA_DST, NDA_LLADDR, TCA_KIND] = [1, 2, 1]
const [NUD_STALE, NUD_PERMANENT] = [0x04, 0x80]
const TC_H_ROOT = 0xffff_ffff
const SET = NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE

/** Gives a link the queueing discipline `blackhole`, or its default again. */
export function encodeBlackhole(sequence: number, link: number, isOn: boolean): Uint8Array {
  const writer = new NetlinkWriter(isOn ? RTM_NEWQDISC : RTM_DELQDISC, isOn ? SET : NLM_F_ACK, sequence)
  writer.fixed(TCMSG_SIZE, (view, at) => {
    view.setInt32(at + 4, link, LITTLE_ENDIAN)
    view.setUint32(at + 12, TC_H_ROOT, LITTLE_ENDIAN)
  })
  return writer.string(TCA_KIND, 'blackhole').finish()
}

export interface KernelNeighbour {
  readonly address: Uint8Array
  readonly hardwareAddress: Uint8Array
  /** True if the kernel never asks for it again. */
  readonly isPermanent: boolean
}

export function encodeNeighbour(sequence: number, link: number, neighbour: KernelNeighbour): Uint8Array {
  const { address, hardwareAddress, isPermanent } = neighbour
  const writer = new NetlinkWriter(RTM_NEWNEIGH, SET, sequence).fixed(NDMSG_SIZE, (view, at) => {
    view.setUint8(at, familyOf(address))
    view.setInt32(at + 4, link, LITTLE_ENDIAN)
    view.setUint16(at + 8, isPermanent ? NUD_PERMANENT : NUD_STALE, LITTLE_ENDIAN)
  })
  return writer.bytes(NDA_DST, address).bytes(NDA_LLADDR, hardwareAddress).finish()
}

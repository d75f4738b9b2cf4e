/**
 * The arms of `bench copies`, and how each differs from its neighbour.
 * The same bytes go from a program through head, TCP, IP and link, with a "copy" module at each of the three
 * boundaries. One thing changes from arm to arm:
 * - `c`, `d`, `e`: no offload. The link has {@link MTU_LARGE}, so the data crosses the boundaries in message-sized
 * chunks. TCP makes segments of one MSS, and the stack computes their checksums. `c` copies at all three boundaries.
 * `d` copies at the last, so a packet crosses the device in one piece. `e` never copies: a packet is a chain of headers
 * and views of the program's bytes.
 * - `f` is `e` with checksum offload. On TUN this also saves the kernel the checksum at its end.
 * - `p` is `f` with {@link MTU_DEFAULT}, as in real networks, so per-packet costs are paid 45 times as often. TCP makes
 * the segments itself (`Tcp.offload` is off): if IP split GSO packets, the upper boundaries would still be crossed
 * only rarely.
 * - `q` is `p` with a copy at every boundary. It shows the cost of three copies for small packets. No other arm builds
 * on it.
 * - `g` is `p` on a link that splits GSO packets of up to 64 KiB. Devices offer that only together with checksum
 * offload, which `p` has.
 * - `h`, the control, is `g` with one copy at the last boundary. If it is no slower than `g`, copies do not explain the
 * gain of `e` over `c`.
 * - `i` is `e` with the module "integrity" at both ends of the link, so it runs only between two stacks.
 * - `own` is `g` with the user's module, if given, between IP and link.
 * - `a` and `b` use the stack of `g`, so they differ from `g` only in the path between program and stack.
 */

import { MTU_DEFAULT } from '../../../stack/base/wire.ts'
import { LINK_CSUM, LINK_TRUSTED, LINK_TSO4, LINK_TSO6, LINK_USO } from '../../../stack/streams/link-info.ts'
import type { CopiesArmId, CopiesWork, InProcessArm, LinuxArm } from './copies-result.ts'
import type { CopyMode } from './copy-module.ts'

export type Offload = 'none' | 'checksum' | 'segmentation'

/** Settings that define an arm of the experiment. */
export interface CopySteps {
  readonly head: CopyMode
  readonly transport: CopyMode
  readonly link: CopyMode
  readonly offload: Offload
  /** MTU of the link, in bytes. */
  readonly mtu: number
  /** Whether each packet on the link carries a keyed hash. */
  readonly hasIntegrity?: true
}

/** The largest TUN MTU that is a whole number of words and that an IPv4 packet can fill. */
export const MTU_LARGE = 65_520

const PASS = { head: 'pass', transport: 'pass', link: 'pass' } as const
const COPY = { head: 'copy', transport: 'copy', link: 'copy' } as const

export const STEPS: Readonly<Record<InProcessArm, CopySteps>> = {
  c: { ...COPY, offload: 'none', mtu: MTU_LARGE },
  d: { ...PASS, link: 'linearise', offload: 'none', mtu: MTU_LARGE },
  e: { ...PASS, offload: 'none', mtu: MTU_LARGE },
  f: { ...PASS, offload: 'checksum', mtu: MTU_LARGE },
  p: { ...PASS, offload: 'checksum', mtu: MTU_DEFAULT },
  q: { ...COPY, offload: 'checksum', mtu: MTU_DEFAULT },
  g: { ...PASS, offload: 'segmentation', mtu: MTU_DEFAULT },
  h: { ...PASS, link: 'copy', offload: 'segmentation', mtu: MTU_DEFAULT },
  i: { ...PASS, offload: 'none', mtu: MTU_LARGE, hasIntegrity: true },
}

/** `LINK_*` bits that the module on the link hides. */
export function hiddenCapabilities(offload: Offload): number {
  const segmentation = LINK_TSO4 | LINK_TSO6 | LINK_USO
  // Hide LINK_TRUSTED as well, because a trusted link also skips checksums. Only the in-process wire is trusted.
  if (offload === 'none') return segmentation | LINK_CSUM | LINK_TRUSTED
  return offload === 'checksum' ? segmentation : 0
}

export interface ArmText {
  /** Shown to readers. The id is for saved results. */
  readonly name: string
  readonly title: string
  readonly what: string
}

export const ARM_TEXTS: Readonly<Record<CopiesArmId, ArmText>> = {
  a: {
    name: 'daemon',
    title: 'daemon behind the IPC port',
    what: 'The stack is in a process of its own; requests and data go through a Unix socket.',
  },
  b: {
    name: 'mapped-port',
    title: 'mapped port',
    what: 'The stack is in a process of its own; the bytes are in memory that both share, and only descriptors cross.',
  },
  c: {
    name: 'three-copies',
    title: 'a copy at every boundary',
    what: 'In process, three copies: between program and TCP, TCP and IP, IP and link. Packets of up to 64 KiB, no offload.',
  },
  d: {
    name: 'one-copy',
    title: 'made contiguous once',
    what: 'As three-copies, but one copy: each packet is copied into one block before the link.',
  },
  e: {
    name: 'no-copy',
    title: 'chains',
    what: "As three-copies, but no copy: a packet is a chain of headers and views of the program's bytes.",
  },
  f: {
    name: 'checksum-offload',
    title: 'chains, checksum offload',
    what: 'As no-copy; the link finishes the checksums.',
  },
  p: {
    name: 'small-packets',
    title: 'chains, packets of 1,500 bytes',
    what: 'As checksum-offload; the link takes no larger packets.',
  },
  q: {
    name: 'small-copied',
    title: 'packets of 1,500 bytes, a copy at every boundary',
    what: 'As small-packets, with a copy at each of the three boundaries.',
  },
  g: {
    name: 'standard',
    title: 'chains, segmentation offload',
    what: 'As small-packets; super-segments of up to 64 KiB, cut by the link or not at all.',
  },
  'read-write': {
    name: 'read-write',
    title: 'reads and writes that copy',
    what: 'As standard; the program reads and writes its own buffers, as on any socket.',
  },
  h: {
    name: 'extra-copy',
    title: 'control: one copy more',
    what: 'As standard, with exactly one copy added, between IP and link.',
  },
  i: {
    name: 'keyed-hash',
    title: 'chains, a keyed hash for each packet',
    what: 'As no-copy, with the module "integrity" at both ends: no copy and no encryption, but both ends hash every byte.',
  },
  own: {
    name: 'your-module',
    title: 'your module',
    what: 'As standard, with your module, tunnel or protocol.',
  },
  kernel: {
    name: 'kernel',
    title: 'kernel sockets',
    what: "C programs on the kernel's own sockets; the stack is the kernel's.",
  },
  nodenet: {
    name: 'node-net',
    title: 'node:net',
    what: "Node's own sockets to the same C program; the stack is the kernel's.",
  },
  rawtun: {
    name: 'raw-tun',
    title: 'C on a raw TUN device',
    what: 'The least that an endpoint on the device can do, with all offloads, one header for each super-segment and no stack behind it.',
  },
  sendfile: { name: 'sendfile', title: 'sendfile', what: 'As kernel, with sendfile(2).' },
  splice: { name: 'splice', title: 'splice', what: 'As kernel, with splice(2) through a pipe.' },
  zerocopy: { name: 'msg-zerocopy', title: 'MSG_ZEROCOPY', what: 'As kernel, with MSG_ZEROCOPY.' },
  uring: { name: 'io-uring', title: 'SEND_ZC', what: "As kernel, with io_uring's SEND_ZC." },
}

/** The id of a user's arm is its name. */
export const armName = (id: string): string => ARM_TEXTS[id as CopiesArmId]?.name ?? id

/** Whether an arm runs the user's code, whose copies the stack's counters may miss. */
export const isUserArm = (id: string): boolean => id === 'own' || !(id in ARM_TEXTS)

/** Linux's ways to avoid a copy, with the work that each can do. They take no other load. */
export const LINUX_WORK: Readonly<Record<LinuxArm, readonly CopiesWork['work'][]>> = {
  sendfile: ['file'],
  splice: ['relay'],
  zerocopy: ['file', 'relay'],
  uring: ['file', 'relay'],
}

/** The arms that send messages, in the order in which they are reported. */
export const COPIES_ARMS = (Object.keys(ARM_TEXTS) as CopiesArmId[]).filter(id => !(id in LINUX_WORK))

export const WORK_TITLES = { file: 'Serving a file', relay: 'Relaying', parse: 'Parsing' } as const

export const WORKLOADS = (['file', 'relay', 'parse'] as const).flatMap(work => [
  { work, connections: 1, name: `${work}-1`, title: `${work}, 1 connection` },
  { work, connections: 100, name: `${work}-100`, title: `${work}, 100 connections` },
])

/** The workloads that move data in one direction on one connection, by name. They measure a user's module. */
export const DIRECTIONS: Readonly<Record<string, string>> = { 'file-1': 'sending', 'parse-1': 'receiving' }

/** Pairs of neighbouring arms that are reported, each with the change from `against` to `arm`. */
export const COMPARED_PAIRS: readonly {
  readonly arm: CopiesArmId
  readonly against: CopiesArmId
  readonly step: string
}[] = [
  { arm: 'b', against: 'a', step: 'descriptors in shared memory instead of data through a socket' },
  { arm: 'g', against: 'a', step: 'no process between program and stack, instead of an IPC port' },
  { arm: 'g', against: 'b', step: 'no process between program and stack, instead of a mapped port' },
  { arm: 'd', against: 'c', step: 'one copy instead of three' },
  { arm: 'e', against: 'd', step: 'no copy instead of one' },
  { arm: 'e', against: 'c', step: 'no copy instead of three' },
  { arm: 'f', against: 'e', step: 'checksums left to the link' },
  { arm: 'p', against: 'f', step: 'packets of 1,500 bytes instead of 65,520' },
  { arm: 'q', against: 'p', step: 'three copies instead of none, in packets of 1,500 bytes' },
  { arm: 'g', against: 'p', step: 'segmentation left to the link' },
  { arm: 'g', against: 'read-write', step: 'messages instead of a write that copies' },
  { arm: 'h', against: 'g', step: 'one copy more' },
  { arm: 'i', against: 'e', step: 'a keyed hash for each packet, made and checked' },
  { arm: 'own', against: 'g', step: 'the same stack with it on the link' },
  { arm: 'g', against: 'kernel', step: 'this stack in user space instead of the one in the kernel' },
  { arm: 'g', against: 'nodenet', step: "this stack without copies instead of Node's own sockets" },
  { arm: 'g', against: 'rawtun', step: 'a whole stack instead of the least that the device allows' },
]

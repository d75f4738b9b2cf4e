/// <reference types="node" preserve="true" />
export { ERROR_CODES, type ErrorCode, StackError, type StackErrorOptions } from '../base/errors.ts'
export {
  after,
  between,
  type Duration,
  type Instant,
  microseconds,
  milliseconds,
  seconds,
} from '../base/time.ts'
export { Timer, Timers } from '../base/timers.ts'
export { carryError, makeError, makeHangup, readError } from './condition.ts'
export { driverFlush, flushAsAsked, headFlush, makeFlush } from './flush.ts'
export { retire } from './instance.ts'
export {
  ackIoctl,
  answerIoctl,
  IOC_ARGUMENT_BYTES_MAX,
  type Ioctl,
  makeIoctl,
  nakIoctl,
  readIoctl,
} from './ioctl.ts'
export {
  CTL_LINK_INFO,
  CTL_LINK_QUERY,
  controlCode,
  LINK_CSUM,
  LINK_FRAMES,
  LINK_SPLITS,
  LINK_TRUSTED,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  type LinkInfo,
  makeLinkInfo,
  makeLinkQuery,
  maskLinkCapabilities,
  narrowLink,
  readLinkInfo,
} from './link-info.ts'
export { allocb, allocHeader, copyHead, dupb, dupmsg, esballoc, freeb, freemsg } from './mblk/alloc.ts'
export {
  Arena,
  type ArenaOptions,
  type ArenaState,
  FRAME_BLOCK_BYTES,
  HEADER_BLOCK_BYTES,
  HEADROOM_BYTES,
  SizeClass,
  SUPER_BLOCK_BYTES,
} from './mblk/arena.ts'
export {
  type CopyContext,
  type CopyCount,
  type CopyCounts,
  type CopyPlace,
  copyBytes,
  type LinkCopyPlace,
  type Memory,
  makeCopyCounts,
  type PortCopyPlace,
  portableMemory,
  type TextBytes,
  writeText,
} from './mblk/copy.ts'
export {
  type BorrowedMblk,
  bytes,
  Dblk,
  type FreeRoutine,
  type Holder,
  isUnique,
  Mblk,
  MSG_MARK,
  NEXT_HOP_ALL,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_CSUM_VALID,
  OFFLOAD_GSO,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  OFFLOAD_GSO_UDP,
  type UniqueMblk,
} from './mblk/mblk.ts'
export {
  adjmsg,
  blockCount,
  dropEmptyHead,
  hasHeadroom,
  linkb,
  messageBytes,
  msgdsize,
  prepend,
  rmvb,
  unlinkb,
} from './mblk/message.ts'
export { copyb, copymsg, messageFrom, msgpullup, pullupmsg, readMessage, unshare } from './mblk/pullup.ts'
export { sumMessage } from './mblk/sum.ts'
export {
  FLUSHBAND,
  FLUSHR,
  FLUSHRW,
  FLUSHW,
  isHighPriority,
  M_CTL,
  M_DATA,
  M_ERROR,
  M_FLUSH,
  M_HANGUP,
  M_IOCACK,
  M_IOCNAK,
  M_IOCTL,
  M_PCPROTO,
  M_PROTO,
  M_SETOPTS,
  QPCTL,
  typeName,
} from './mblk/types.ts'
export {
  type AnyDriver,
  type AnyModule,
  type AnyQueue,
  type DriverInfo,
  isDriver,
  type LowerInfo,
  type ModuleInfo,
  type PutProcedure,
  type ServiceProcedure,
  type Side,
} from './module.ts'
export { DEPTH_MAX, deliver, fault, put, putnext, qreply } from './putnext.ts'
export {
  BAND_MAX,
  type Band,
  bandOf,
  bcanput,
  bcanputnext,
  canput,
  canputnext,
  dropDeferred,
  enableok,
  FLUSHALL,
  FLUSHDATA,
  flushq,
  getq,
  holdq,
  makePair,
  noenable,
  putbq,
  putq,
  QUEUE_MESSAGES_MAX,
  Queue,
  qenable,
  RD,
  releaseq,
  rmvq,
  WR,
} from './queue.ts'
export { type PushSpec, Registry } from './registry.ts'
export {
  type Keepalive,
  type ProcessorUsage,
  Runtime,
  type RuntimeOptions,
  type SiblingStacks,
  type StackEvent,
  type StackWatcher,
  type StreamVerifier,
} from './runtime.ts'
export { type ProgramEvent, RUN_BUDGET, RunLevel, Scheduler } from './scheduler.ts'
// `Plumbing` was released as the base class of `Stream`.
export {
  type IoctlAnswer,
  MODULES_MAX,
  type OpenOptions,
  type PollState,
  Stream,
  Stream as Plumbing,
} from './stream.ts'
export {
  Callbacks,
  failIoctls,
  HEAD_HIWAT,
  HEAD_LOWAT,
  Head,
  headInfo,
  IOCTLS_MAX,
  NOBODY,
  type Program,
} from './stream-head.ts'

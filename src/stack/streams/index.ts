/// <reference types="node" preserve="true" />
/**
 * `putnext/streams`. Its calls check their arguments, and that the caller holds the messages that it uses. Built-in
 * modules import the unchecked calls from their own files.
 */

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
export {
  ackIoctl,
  answerIoctl,
  carryError,
  controlCode,
  driverFlush,
  flushAsAsked,
  headFlush,
  makeError,
  makeFlush,
  makeHangup,
  makeIoctl,
  makeLinkInfo,
  makeLinkQuery,
  maskLinkCapabilities,
  nakIoctl,
  narrowLink,
  readIoctl,
  readLinkInfo,
} from './checked/control.ts'
export {
  adjmsg,
  allocb,
  allocHeader,
  blockCount,
  bytes,
  copyBytes,
  copyb,
  copyHead,
  copymsg,
  dropEmptyHead,
  dupb,
  dupmsg,
  esballoc,
  freeb,
  freemsg,
  hasHeadroom,
  isHighPriority,
  isUnique,
  linkb,
  messageBytes,
  messageFrom,
  msgdsize,
  msgpullup,
  prepend,
  pullupmsg,
  readMessage,
  rmvb,
  sumMessage,
  unlinkb,
  unprepend,
  unshare,
} from './checked/messages.ts'
export {
  bcanput,
  bcanputnext,
  canput,
  canputnext,
  deliver,
  enableok,
  flushq,
  getq,
  holdq,
  noenable,
  put,
  putbq,
  putnext,
  putq,
  qenable,
  qreply,
  RD,
  releaseq,
  rmvq,
  WR,
} from './checked/queues.ts'
export { readError } from './condition.ts'
export type { ModuleFailure } from './failures.ts'
export { retire } from './instance.ts'
export { IOC_ARGUMENT_BYTES_MAX, type Ioctl } from './ioctl.ts'
export {
  CTL_LINK_INFO,
  CTL_LINK_QUERY,
  LINK_CSUM,
  LINK_FRAMES,
  LINK_SPLITS,
  LINK_TRUSTED,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  type LinkInfo,
} from './link-info.ts'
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
  Dblk,
  type FreeRoutine,
  type Holder,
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
  FLUSHBAND,
  FLUSHR,
  FLUSHRW,
  FLUSHW,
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
  type DriverLinkSettings,
  type FaultPolicy,
  isDriver,
  type LowerInfo,
  type ModuleInfo,
  type PutProcedure,
  type ServiceProcedure,
  type Side,
} from './module.ts'
export { DEPTH_MAX, fault } from './putnext.ts'
export {
  BAND_MAX,
  type Band,
  bandOf,
  dropDeferred,
  FLUSHALL,
  FLUSHDATA,
  makePair,
  QUEUE_MESSAGES_MAX,
  Queue,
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

/// <reference types="node" preserve="true" />
/**
 * `putnext/streams` has the calls for writing modules and drivers. They check their arguments, and that the caller
 * holds the messages that it uses. See docs/reference/modules.md.
 */
// Built-in modules import the unchecked calls from their own files.

export { ERROR_CODES, type ErrorCode, StackError, type StackErrorOptions } from '../base/errors.ts'
export { readOptions } from '../base/module-options.ts'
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
export type { ModuleFailure } from '../streams/health/failures.ts'
export type { Ioctl } from '../streams/ioctl.ts'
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
} from '../streams/link-info.ts'
export {
  Arena,
  type ArenaOptions,
  type ArenaState,
  FRAME_BLOCK_BYTES,
  HEADER_BLOCK_BYTES,
  HEADROOM_BYTES,
  SUPER_BLOCK_BYTES,
} from '../streams/mblk/arena.ts'
export type {
  CopyContext,
  CopyCount,
  CopyCounts,
  CopyPlace,
  LinkCopyPlace,
  Memory,
  PortCopyPlace,
} from '../streams/mblk/copy.ts'
export {
  type BorrowedMblk,
  Dblk,
  type FreeRoutine,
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
} from '../streams/mblk/mblk.ts'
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
} from '../streams/mblk/types.ts'
export type {
  AnyDriver,
  AnyModule,
  AnyQueue,
  DriverInfo,
  DriverLinkSettings,
  FaultPolicy,
  LowerInfo,
  ModuleInfo,
  PutProcedure,
  ServiceProcedure,
  Side,
} from '../streams/module.ts'
export { MODULES_MAX } from '../streams/plumbing.ts'
export { DEPTH_MAX } from '../streams/putnext.ts'
export { BAND_MAX, FLUSHALL, FLUSHDATA, QUEUE_MESSAGES_MAX, Queue } from '../streams/queue.ts'
export { type AutopushSpec, type PushSpec, Registry } from '../streams/registry.ts'
export type {
  Keepalive,
  ProcessorUsage,
  RuntimeOptions,
  StackEvent,
  StackWatcher,
} from '../streams/runtime.ts'
export {
  type IoctlAnswer,
  type OpenOptions,
  type PollState,
  Stream,
} from '../streams/stream.ts'
export type { Program } from '../streams/stream-head.ts'
export {
  ackIoctl,
  answerIoctl,
  controlCode,
  driverFlush,
  flushAsAsked,
  makeError,
  makeFlush,
  makeHangup,
  makeLinkInfo,
  makeLinkQuery,
  maskLinkCapabilities,
  nakIoctl,
  narrowLink,
  readIoctl,
  readLinkInfo,
} from './calls/control.ts'
export {
  getBytes,
  getUint8,
  getUint16,
  getUint24,
  getUint32,
  setBytes,
  setUint8,
  setUint16,
  setUint24,
  setUint32,
} from './calls/fields.ts'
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
} from './calls/messages.ts'
export {
  bcanput,
  bcanputnext,
  canput,
  canputnext,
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
} from './calls/queues.ts'
export { CheckedRuntime as Runtime } from './runtime.ts'

/// <reference types="node" preserve="true" />
/**
 * `putnext/driver` has the built-in drivers and modules: wires, link impairments and packet capture. It also has a
 * driver for any `Duplex` stream of IP packets, and `defineDriver` for your own drivers. See docs/reference/drivers.md.
 */

export type { Capture } from '../module/capture/capture.ts'
export { captureModule } from '../module/capture/capture-file.ts'
export { type PacketFilter, parseCaptureFilter } from '../module/capture/capture-filter.ts'
export type { CaptureTotals } from '../module/capture/capture-recording.ts'
export { defineDriver } from '../module/driver/define.ts'
export type { DriverDefinition, DriverLink, DriverTunnel, LowerLink } from '../module/driver/definition.ts'
export { impairModule } from '../module/impair/impair.ts'
export { packTrace } from '../module/impair/impair-options.ts'
export { driverControl } from './driver-control.ts'
export { type DuplexOptions, makeDuplexDriver } from './duplex.ts'
export { type Discard, discardDriver, nullModule } from './null.ts'
export { makeWire, type WireOptions } from './wire.ts'

// @kept A part of the module `impair` or `capture`, or of the pcapng format.

export { makeCaptureModule, type OpenCaptureFile } from '../module/capture/capture.ts'
export { openCaptureFile } from '../module/capture/capture-file.ts'
export {
  type CaptureOptions,
  type CaptureSink,
  type MergedCapture,
  parseCaptureOptions,
} from '../module/capture/capture-options.ts'
export { CaptureRecording, noteFailure } from '../module/capture/capture-recording.ts'
export {
  APPLICATION,
  FLAG_INBOUND,
  FLAG_OUTBOUND,
  interfaceBlock,
  LINKTYPE_ETHERNET,
  LINKTYPE_RAW,
  PACKET_HEADER_BYTES,
  type PacketFields,
  PCAPNG_INTERFACE,
  PCAPNG_MAGIC,
  PCAPNG_PACKET,
  PCAPNG_SECTION,
  PCAPNG_STATISTICS,
  PCAPNG_TSRESOL,
  packetBlockBytes,
  padded,
  putPacketBlock,
  sectionBlock,
  statisticsBlock,
} from '../module/capture/pcapng.ts'
export {
  isPcapng,
  type PcapngFile,
  type PcapngInterface,
  type PcapngPacket,
  type PcapngStatistics,
  readPcapng,
} from '../module/capture/pcapng-reader.ts'
export { Impair, ImpairLine, mustBeLink } from '../module/impair/impair.ts'
export {
  actsByChance,
  actsPerPacket,
  BUILTIN_QUEUES,
  describeImpairOptions,
  IMPAIR_DEFAULTS,
  type ImpairOptions,
  type ImpairSettings,
  isBuiltinQueue,
  isHarmless,
  NO_IMPAIRMENT,
  parseImpairOptions,
  TRACE_STEPS_MAX,
} from '../module/impair/impair-options.ts'
export { checkImpairValues, withUnits } from '../module/impair/impair-values.ts'
export type { DuplexLink } from './duplex.ts'
export {
  type CapSocket,
  type KernelCapture,
  type KernelCaptureOptions,
  startKernelCapture,
} from './kernel-capture.ts'
export { WIRE_CAPABILITIES, WIRE_MTU_DEFAULT, type WireEnd } from './wire.ts'

/// <reference types="node" preserve="true" />

export * from '../module/capture/pcapng-reader.ts'
export {
  APPLICATION,
  type Capture,
  type CaptureOptions,
  CaptureRecording,
  type CaptureSink,
  type CaptureTotals,
  captureModule,
  FLAG_INBOUND,
  FLAG_OUTBOUND,
  interfaceBlock,
  LINKTYPE_ETHERNET,
  LINKTYPE_RAW,
  type MergedCapture,
  makeCaptureModule,
  noteFailure,
  type OpenCaptureFile,
  openCaptureFile,
  PACKET_HEADER_BYTES,
  type PacketFields,
  type PacketFilter,
  PCAPNG_INTERFACE,
  PCAPNG_MAGIC,
  PCAPNG_PACKET,
  PCAPNG_SECTION,
  PCAPNG_STATISTICS,
  PCAPNG_TSRESOL,
  packetBlockBytes,
  padded,
  parseCaptureFilter,
  parseCaptureOptions,
  putPacketBlock,
  sectionBlock,
  statisticsBlock,
} from '../module/capture.ts'
export * from '../module/impair/impair.ts'
export * from '../module/impair/impair-options.ts'
export * from './driver-control.ts'
export * from './duplex.ts'
export * from './kernel-capture.ts'
export * from './null.ts'
export * from './wire.ts'

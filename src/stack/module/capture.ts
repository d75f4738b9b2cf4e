/** The module `capture`, and what it records packets with. */

export { type Capture, makeCaptureModule, type OpenCaptureFile } from './capture/capture.ts'
export { captureModule, openCaptureFile } from './capture/capture-file.ts'
export { type PacketFilter, parseCaptureFilter } from './capture/capture-filter.ts'
export * from './capture/capture-options.ts'
export { CaptureRecording, type CaptureTotals, noteFailure } from './capture/capture-recording.ts'
export { CaptureRing } from './capture/capture-ring.ts'
export * from './capture/pcapng.ts'

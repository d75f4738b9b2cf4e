/**
 * The "capture" module writes the packets that pass a point in a stream to a pcapng file. It always forwards messages
 * at once. If its buffer is full, a packet is counted as not recorded, never delayed. An offloaded checksum is
 * completed in the recorded copy if the whole packet is recorded.
 */
import type { Counters } from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { hasNoPackets } from '../../checks/hosted-driver.ts'
import { answerIoctl, readIoctl } from '../../streams/ioctl.ts'
import { CTL_LINK_INFO, controlCode, LINK_FRAMES, readLinkInfo } from '../../streams/link-info.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { M_DATA, M_IOCTL } from '../../streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { type Queue, RD } from '../../streams/queue.ts'
import type { Stream } from '../../streams/stream.ts'
import { type CaptureOptions, type CaptureSink, parseCaptureOptions, withFraming } from './capture-options.ts'
import { CaptureRecording, type CaptureTotals } from './capture-recording.ts'

/** Ioctl commands. Start takes options and first ends a running capture. Both start and stop reply with the totals. */
const IOC_START = 'capture-start'
const IOC_STOP = 'capture-stop'

/** State of one instance; it records while `recording` is set. @sealed */
export interface Capture {
  recording: CaptureRecording | null
  /** Totals of the running capture, or of the last one. */
  totals: CaptureTotals
  /** Whether frames pass, by the link's last report; null before the first. @internal */
  hasFrames: boolean | null
}

/** Opens a file for a capture. @throws StackError when it cannot be written */
export type OpenCaptureFile = (path: string, stream: Stream) => CaptureSink

/**
 * Creates the module. If its options have neither `file` nor `sink`, it waits for `capture-start`.
 * @param openFile - opens capture files; without it, only sinks given in code work
 */
export function makeCaptureModule(openFile: OpenCaptureFile | null = null): ModuleInfo<Capture> {
  const start = (q: Queue<Capture>, options: CaptureOptions): void => startRecording(q, options, openFile)
  return builtIn({
    name: 'capture',
    onFault: 'remove',
    hiwat: 65_536,
    lowat: 16_384,
    open: (q, options) => {
      mustCarryPackets(q.stream)
      const parsed = parseCaptureOptions(options)
      const capture: Capture = { recording: null, totals: noTotals(), hasFrames: null }
      // Set `q.state` now: `start` needs it, and it would otherwise be set only after this function returns.
      q.state = capture
      start(q, parsed)
      return capture
    },
    close: ({ state }) => stopRecording(state),
    read: { put: readPut },
    write: { put: (q, mp) => writePut(q, mp, start) },
    counters: ({ totals }) => asCounters(totals),
    configure: (q, options) => start(q, parseCaptureOptions(options)),
    describe: ({ recording, totals }) => ({
      recording: recording !== null,
      ...(recording === null
        ? {}
        : {
            ...recording.options,
            sink: undefined,
            followsLink: undefined,
            filter: recording.options.filterText,
          }),
      ...totals,
    }),
  })
}

/**
 * Above IP, a capture would miss datagrams, and would record the bytes of a connection as if they were packets.
 * @throws StackError `ERR_PLUMBING`
 */
export function mustCarryPackets(stream: Stream): void {
  const { name } = stream.driver
  // A trunk hands the packets of a shared lower link to each link above it.
  if (!hasNoPackets(stream) || name === 'trunk') return
  throw new StackError(
    'ERR_PLUMBING',
    `capture is for links: stream ${stream.name} ends in ${name}, and carries no IP packets`,
    { hint: 'capture on the link below, or on lo; "putnext capture --filter" selects a protocol or a port' },
  )
}

const noTotals = (): CaptureTotals => ({ seen: 0, recorded: 0, bytes: 0, notRecorded: 0 })

const asCounters = ({ seen, recorded, bytes, notRecorded, failure }: CaptureTotals): Counters => ({
  seen,
  recorded,
  bytes,
  'not-recorded': notRecorded,
  'write-failed': failure === undefined ? 0 : 1,
})

function readPut(q: Queue<Capture>, mp: Mblk): void {
  const { recording } = q.state
  if (recording !== null && mp.type === M_DATA) recording.record(mp, false)
  else if (controlCode(mp) === CTL_LINK_INFO) learnFraming(q.state, mp)
  putnext(q, mp)
}

function learnFraming(capture: Capture, report: Mblk): void {
  const info = readLinkInfo(report)
  if (info === null) return
  capture.hasFrames = (info.capabilities & LINK_FRAMES) !== 0
  capture.recording?.setFraming(capture.hasFrames)
}

function writePut(
  q: Queue<Capture>,
  mp: Mblk,
  start: (q: Queue<Capture>, options: CaptureOptions) => void,
): void {
  const { recording } = q.state
  if (mp.type === M_IOCTL) return handleIoctl(q, mp, start)
  if (recording !== null && mp.type === M_DATA) recording.record(mp, true)
  putnext(q, mp)
}

/** Starts a capture, replacing the running one. If the new capture fails to start, the old one continues. */
function startRecording(q: Queue<Capture>, given: CaptureOptions, openFile: OpenCaptureFile | null): void {
  const capture = q.state
  const options =
    given.followsLink && capture.hasFrames !== null ? withFraming(given, capture.hasFrames) : given
  const { file } = options
  if (file !== null && openFile === null && options.sink === null)
    throw new StackError('ERR_BAD_CONFIG', 'capture: this instance was made without files: give a sink')
  const sink = options.sink ?? (file === null ? null : openFile!(file, q.stream))
  stopRecording(capture)
  if (sink === null) return
  const { stream } = q
  const timer = stream.runtime.timer(q, () => {
    if (capture.recording?.expire() === false) stopRecording(capture)
  })
  capture.recording = new CaptureRecording(stream.runtime, options, sink, stream.name, timer)
  capture.totals = capture.recording.totals
}

function stopRecording(capture: Capture): CaptureTotals {
  const { recording } = capture
  capture.recording = null
  return recording?.stop() ?? capture.totals
}

function handleIoctl(
  q: Queue<Capture>,
  mp: Mblk,
  start: (q: Queue<Capture>, options: CaptureOptions) => void,
): void {
  const { command, argument } = readIoctl(mp)
  if (command !== IOC_START && command !== IOC_STOP) return putnext(q, mp)
  answerIoctl(q, mp, () => {
    if (command === IOC_STOP) return stopRecording(q.state)
    start(RD(q), parseCaptureOptions(argument))
    return q.state.totals
  })
}

/** Captures on one interface of the caller's own network namespace, for `capture --kernel`. */
import { StackError } from '../../stack/base/errors.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import { ARPHRD_ETHER, type KernelLink } from '../../stack/host/netlink/rtnetlink.ts'
import { loadOptionalPackage } from '../../stack/host/optional-package.ts'
import { PacketTap, type TappedFrame } from '../../stack/host/packet-tap.ts'
import { type Shim, tryShim } from '../../stack/host/shim.ts'
import { parseCaptureFilter } from '../../stack/module/capture/capture-filter.ts'
import { KernelFrames } from './kernel-frames.ts'
import {
  captureAborted,
  type PacketRecorder,
  PcapngRecording,
  type RecordingOptions,
  UNWRITTEN_MAX,
} from './recording.ts'

const [ARPHRD_LOOPBACK, ARPHRD_NONE] = [772, 0xfffe]
const LIBPCAP_SNAPLEN_MAX = 65_535
/** Interval at which a capture checks that its interface still exists, in ms. */
const CHECK_MS = 500
const ADVICE = { EPERM: { meaning: 'it needs CAP_NET_RAW', hint: 'run it as root' } }

function listLinks(shim: Shim): KernelLink[] {
  using control = new LinkControl(shim)
  return control.list()
}

/**
 * libpcap takes every filter if it is there, because its `host` differs from ours on frames.
 * @throws StackError for a filter that is not of our subset, unless libpcap is there to try it
 */
function needsLibpcap(filter = ''): boolean {
  try {
    parseCaptureFilter(filter, { frames: true })
    return filter.trim() !== '' && loadOptionalPackage('cap').kind === 'loaded'
  } catch (error) {
    if (loadOptionalPackage('cap').kind === 'missing') throw error
    return true
  }
}

/** Uses a packet socket. Only other systems, other link types and filters use libpcap. @throws StackError */
export function interfaceRecorder(name: string, options: RecordingOptions): PacketRecorder {
  const shim = tryShim()
  if (shim === null || name === 'any' || needsLibpcap(options.filter)) return libpcapRecorder(name, options)
  using control = new LinkControl(shim)
  const link = control.get(name)
  const isKnown = [ARPHRD_ETHER, ARPHRD_LOOPBACK, ARPHRD_NONE].includes(link.type)
  return isKnown ? socketRecorder(shim, link, options) : libpcapRecorder(name, options)
}

function socketRecorder(shim: Shim, link: KernelLink, options: RecordingOptions): PacketRecorder {
  return async (sink, signal, onStart) => {
    const { name, index, type } = link
    if (!link.up) throw new StackError('ERR_NOT_FOUND', `capture on ${name}: the interface is down`)
    const recording = new PcapngRecording(sink, options, name)
    const frames = new KernelFrames(recording, type !== ARPHRD_NONE, options.filter)
    const tapped = frames.link(link)
    const onFrame = (frame: TappedFrame): void => {
      // The loopback shows each packet twice.
      if (type !== ARPHRD_LOOPBACK || frame.isSent) frames.add(tapped, frame, frame.isSent)
    }
    const tap = new PacketTap(shim, { namespace: '', index, name, advice: ADVICE, onFrame })
    const check = setInterval(() => {
      if (!listLinks(shim).some(one => one.index === index))
        recording.fail(new StackError('ERR_DEVICE_GONE', `capture on ${name}: the interface was deleted`))
    }, CHECK_MS)
    onStart()
    return await recording.run(signal, () => {
      clearInterval(check)
      recording.countDropped(tap.close())
    })
  }
}

function libpcapRecorder(
  name: string,
  { count, filter, seconds, snaplen }: RecordingOptions,
): PacketRecorder {
  return async (sink, signal, onStart) => {
    const { startKernelCapture } = await import('../../stack/driver/kernel-capture.ts')
    const write = (bytes: Uint8Array): void => {
      if (sink.writableLength > UNWRITTEN_MAX) throw captureAborted('its reader is too slow')
      // Copy the bytes, because they are valid only during the call.
      sink.write(bytes.slice())
    }
    const capture = startKernelCapture({
      interface: name,
      sink: { startedAtUs: Date.now() * 1_000, write },
      snaplen: Math.min(snaplen ?? LIBPCAP_SNAPLEN_MAX, LIBPCAP_SNAPLEN_MAX),
      ...(count === undefined ? {} : { packets: count }),
      ...(filter === undefined ? {} : { filter }),
    })
    onStart()
    signal.addEventListener('abort', () => capture.stop(), { once: true })
    if (signal.aborted) capture.stop()
    const timer = seconds === undefined ? undefined : setTimeout(() => capture.stop(), seconds * 1_000)
    try {
      return await capture.done
    } finally {
      clearTimeout(timer)
    }
  }
}

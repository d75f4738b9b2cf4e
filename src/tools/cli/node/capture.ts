/**
 * `putnext capture`: writes packets as pcapng, from a joint (a point between a live node's modules) or a kernel
 * interface.
 */

import { createWriteStream, openSync } from 'node:fs'
import type { Writable } from 'node:stream'
import { finished, pipeline } from 'node:stream/promises'
import type { HostCaptureOptions } from '../../../lab/inspect/machine-request.ts'
import type { KernelRecorder } from '../../../lab/kinds/lab-handle.ts'
import { type KernelHostName, kernelHostOf } from '../../../node/base/find-node.ts'
import { CAPTURE_ID_HEADER, CAPTURE_TOTALS_TRAILER } from '../../../node/plumbing/capture-headers.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/counted.ts'
import type { KernelCaptureOptions } from '../../../stack/driver/index.ts'
import { writeError } from '../../../stack/host/file/write-error.ts'
import type { CaptureTotals } from '../../../stack/module/capture/capture-recording.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'

export const capture: CommandRun = async invocation => {
  const { args, out, host } = invocation
  const hasFile = args.string('write') !== undefined
  if (hasFile && args.flag('text'))
    throw new UsageError('--text and -w cannot be combined', 'read the file afterwards: tcpdump -nr FILE')
  if (out.json && args.flag('text')) throw new UsageError('--text and --json cannot both write to stdout')
  if (hasFile || !(args.flag('text') || host.stdout.isTTY === true)) return capturePcapng(invocation)
  const { withPacketLines } = await import('./packet-lines.ts')
  return withPacketLines(invocation, capturePcapng)
}

/** @param flush - waits until the output has been printed */
async function capturePcapng(
  invocation: Invocation,
  flush?: () => Promise<void>,
): Promise<number | undefined> {
  const { args, out, host } = invocation
  const file = args.string('write') ?? '-'
  if (file === '-' && out.json)
    throw new UsageError('--json and the capture cannot both write to stdout', 'give -w FILE')
  if (file === '-' && host.stdout.isTTY === true)
    throw new UsageError(
      'a capture is binary and cannot go to a terminal',
      'leave out -w to see a line for each packet, or pipe it on: -w - | tshark -r -',
    )
  const named = args.flag('kernel') ? null : kernelHostOf(args.required('NODE'), invocation.host.env)
  const record = named !== null || args.flag('kernel') ? await kernelRecorder(named, invocation) : null
  if (typeof record === 'number') return record
  const totals =
    record === null ? await captureNode(invocation, file) : await captureKernel(invocation, file, record)
  await flush?.()
  if (totals.failure !== undefined) throw brokeOff(totals.failure)
  out.report({ file, ...totals })
  out.note(
    `${counted(totals.recorded, 'packet')} recorded, ${totals.bytes} bytes${totals.notRecorded === 0 ? '' : `, ${totals.notRecorded} lost for lack of memory`}`,
  )
  return
}

const brokeOff = (reason: string, cause?: unknown): StackError =>
  new StackError('ERR_HOST', `the capture was interrupted: ${reason}`, {
    cause,
    hint: 'the output is incomplete, and has no closing statistics block',
  })

async function captureNode(invocation: Invocation, file: string): Promise<CaptureTotals> {
  const { args, out, signal } = invocation
  const [stream, module] = (args.string('at') ?? '').split('/')
  const asked = {
    stream: stream === '' ? undefined : stream,
    module,
    snaplen: args.number('snaplen'),
    filter: args.string('filter'),
    count: args.number('count'),
    seconds: args.number('seconds'),
  }
  const client = nodeClient(invocation)
  const sink = sinkOf(invocation, file)
  const response = await client.capture(JSON.parse(JSON.stringify(asked)) as object)
  out.note(`capturing${file === '-' ? '' : ` to ${file}`}; press Ctrl-C to stop`)
  const id = String(response.headers[CAPTURE_ID_HEADER])
  // Ask the node to stop instead of disconnecting, so that it writes the end of the file.
  const stop = (): void => void client.stopCapture(id).catch(() => response.destroy())
  signal.addEventListener('abort', stop, { once: true })
  if (signal.aborted) stop()
  try {
    await pipeline(response, sink, { end: file !== '-' })
  } catch (cause) {
    response.destroy()
    const { syscall, message } = cause as NodeJS.ErrnoException
    throw brokeOff(syscall === 'write' && file !== '-' ? writeError(file, cause).message : message, cause)
  }
  const reported = response.trailers[CAPTURE_TOTALS_TRAILER]
  if (reported === undefined) throw brokeOff('the node has ended')
  return JSON.parse(reported) as CaptureTotals
}

/** Opens the output. Call it before the capture starts. @throws StackError; see {@link writeError} */
function sinkOf({ host }: Invocation, file: string): Writable {
  if (file === '-') return host.stdout as Writable
  try {
    return createWriteStream(file, { fd: openSync(file, 'w', 0o644) })
  } catch (error) {
    throw writeError(file, error)
  }
}

const KERNEL_SNAPLEN_MAX = 65_535
/** Most bytes of a kernel's capture that wait for their reader. */
const UNWRITTEN_MAX = 256 * 1024 * 1024

const hostOptions = ({ args }: Invocation): HostCaptureOptions => ({
  at: args.string('at'),
  count: args.number('count'),
  seconds: args.number('seconds'),
  snaplen: args.number('snaplen'),
  filter: args.string('filter'),
})

/** Captures on a kernel host, or else on the interface in the command's namespace that NODE names. */
async function kernelRecorder(
  named: KernelHostName | null,
  invocation: Invocation,
): Promise<KernelRecorder | number> {
  const options = hostOptions(invocation)
  if (named === null) {
    if (options.at !== undefined)
      throw new UsageError('--at is for stack nodes: a kernel host has only one capture point')
    return (...rest) => recordKernel({ interface: invocation.args.required('NODE') }, options, ...rest)
  }
  await invocation.host.loadPlugins?.()
  const { KernelHostTarget, labOfHost } = await import('./kernel-host.ts')
  const far = (await labOfHost(named)).farRecorder(named.name, options)
  if (far !== null) return far
  const onHost = await KernelHostTarget.open(named, invocation)
  if (typeof onHost === 'number') return onHost
  return (...rest) => recordKernel(onHost.frames(options.at), options, ...rest)
}

async function captureKernel(
  invocation: Invocation,
  file: string,
  record: KernelRecorder,
): Promise<CaptureTotals> {
  const { out, signal } = invocation
  const writable = sinkOf(invocation, file)
  const failed = new AbortController()
  if (file !== '-') writable.once('error', () => failed.abort())
  const onStart = (): void => out.note(`capturing${file === '-' ? '' : ` to ${file}`}; press Ctrl-C to stop`)
  try {
    return await record(writable, AbortSignal.any([signal, failed.signal]), onStart)
  } finally {
    if (file !== '-') await finished(writable.end()).catch(error => Promise.reject(writeError(file, error)))
  }
}

export async function recordKernel(
  source: Pick<KernelCaptureOptions, 'interface' | 'socket'>,
  { count, filter, seconds, snaplen = KERNEL_SNAPLEN_MAX }: HostCaptureOptions,
  writable: Writable,
  signal: AbortSignal,
  onStart?: () => void,
): Promise<CaptureTotals> {
  const { startKernelCapture } = await import('../../../stack/driver/index.ts')
  const write = (bytes: Uint8Array): void => {
    if (writable.writableLength > UNWRITTEN_MAX) throw brokeOff('its reader is too slow')
    // Copy the bytes, because they are valid only during the call.
    writable.write(bytes.slice())
  }
  const capture = startKernelCapture({
    ...source,
    sink: { startedAtUs: Date.now() * 1_000, write },
    snaplen: Math.min(snaplen, KERNEL_SNAPLEN_MAX),
    ...(count === undefined ? {} : { packets: count }),
    ...(filter === undefined ? {} : { filter }),
  })
  onStart?.()
  signal.addEventListener('abort', () => capture.stop(), { once: true })
  if (signal.aborted) capture.stop()
  const timer = seconds === undefined ? null : setTimeout(() => capture.stop(), seconds * 1_000)
  try {
    return await capture.done
  } finally {
    if (timer !== null) clearTimeout(timer)
  }
}

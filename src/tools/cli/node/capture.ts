/** `putnext capture`: writes the packets of a node, of a point between its modules, or of a kernel's interface. */

import { accessSync, constants, createWriteStream, statSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { captureAborted, type PacketRecorder, type RecordingOptions } from '../../../lab/capture/recording.ts'
import type { LabNode, Topology } from '../../../lab/topology/topology.ts'
import { labNodeOf } from '../../../node/base/find-node.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { openPrivateFile, writeError } from '../../../stack/host/file/write-file.ts'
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
  const record = await openRecorder(invocation)
  if (typeof record === 'number') return record
  const totals = await recordTo(file, record, invocation)
  await flush?.()
  if (totals.failure !== undefined) throw captureAborted(totals.failure)
  out.report({ file, ...totals })
  out.note(
    `${counted(totals.recorded, 'packet')} recorded, ${totals.bytes} bytes${totals.notRecorded === 0 ? '' : `, ${totals.notRecorded} lost for lack of memory`}`,
  )
  return
}

/** @returns an exit code if the command had to run again, in the lab's user namespace */
async function openRecorder(invocation: Invocation): Promise<PacketRecorder | number> {
  const { args, host } = invocation
  const options: RecordingOptions = {
    at: args.string('at'),
    count: args.number('count'),
    seconds: args.number('seconds'),
    snaplen: args.number('snaplen'),
    filter: args.string('filter'),
  }
  if (args.flag('kernel')) {
    if (options.at !== undefined)
      throw new UsageError('--at is for stack nodes: a kernel host has only one capture point')
    const { interfaceRecorder } = await import('../../../lab/capture/interface-recorder.ts')
    return interfaceRecorder(args.required('NODE'), options)
  }
  const named = labNodeOf(args.required('NODE'), host.env)
  if (named === null) {
    const { stackRecorder } = await import('../../../lab/capture/stack-recorder.ts')
    const client = nodeClient(invocation)
    const inLab = options.filter === undefined ? null : await labOfNode(client)
    if (inLab === null) return stackRecorder(client, options)
    const { withNodeNames } = await import('../../../lab/capture/node-names.ts')
    return withNodeNames(inLab.topology, options, resolved => stackRecorder(client, resolved))
  }
  const { openLab } = await import('../../../lab/kinds/open-lab.ts')
  const { nodeRecorder } = await import('../../../lab/kinds/node-recorder.ts')
  const features = await invocation.host.features()
  return await nodeRecorder(await openLab(features, named.lab, named.state), named.name, options, invocation)
}

async function recordTo(
  file: string,
  record: PacketRecorder,
  invocation: Invocation,
): Promise<CaptureTotals> {
  const { out, host, signal } = invocation
  const onStart = (): void => out.note(`capturing${file === '-' ? '' : ` to ${file}`}; press Ctrl-C to stop`)
  const warn = (text: string): void => out.warn(text)
  if (file === '-') return await record(host.stdout as Writable, signal, onStart, warn)
  const sink = openFile(file)
  const failed = new AbortController()
  const written = finished(sink).catch(error => {
    failed.abort()
    // A broken source destroys the file's stream too, and has its own error.
    if (['open', 'write', 'close'].includes(error.syscall))
      throw captureAborted(writeError(file, error).message, error)
  })
  written.catch(() => {})
  try {
    return await record(sink, AbortSignal.any([signal, failed.signal]), onStart, warn)
  } finally {
    sink.end()
    await written
  }
}

/** @throws StackError; see {@link writeError} */
function openFile(file: string): Writable {
  const open = (): Writable => createWriteStream(file, { fd: openPrivateFile(file) })
  try {
    if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return open()
    accessSync(file, constants.W_OK)
    return openedByFirstWrite(open)
  } catch (error) {
    throw writeError(file, error)
  }
}

/** Spares an existing file if the capture fails to start. */
function openedByFirstWrite(open: () => Writable): Writable {
  let file: Writable | undefined
  return new Writable({
    writev(chunks, done) {
      try {
        file ??= open().on('error', error => this.destroy(error))
      } catch (error) {
        return done(error as Error)
      }
      file.write(chunks.length === 1 ? chunks[0]!.chunk : Buffer.concat(chunks.map(one => one.chunk)), done)
    },
    final: done => (file === undefined ? done() : void finished(file.end()).then(() => done(), done)),
    destroy(error, done) {
      file?.destroy()
      done(error)
    },
  })
}

/** @returns null unless the client talks to a node of a lab, in any mode */
async function labOfNode(client: ControlClient): Promise<{ topology: Topology; node: LabNode } | null> {
  const { knownLabs, LabDirectory } = await import('../../../lab/state/lab-directory.ts')
  const socket = resolve(client.path)
  const [lab, state] = [basename(dirname(socket)), dirname(dirname(socket))]
  if (!knownLabs(state).includes(lab)) return null
  const directory = new LabDirectory(lab, state)
  const topology = directory.readTopology()
  const node = topology?.nodes.find(({ name }) => directory.socket(name) === socket)
  return topology && node ? { topology, node } : null
}

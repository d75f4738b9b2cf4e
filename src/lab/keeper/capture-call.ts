/** The keeper's side of a lab's `capture`. A kernel's interfaces can be tapped only in the lab's user namespace. */
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import type { RecordingOptions } from '../capture/recording.ts'
import { namedNode } from '../kinds/lab-nodes.ts'
import { nodeRecorder } from '../kinds/node-recorder.ts'
import type { KeeperContext } from './context.ts'

interface CaptureCall {
  readonly node: string
  readonly options: RecordingOptions
  /** The stream that takes the pcapng file. */
  readonly id: number
}

/** It notifies once packets are recorded. */
export async function capture(
  { lab, signal, stream, notify }: KeeperContext,
  { node, options, id }: CaptureCall,
): Promise<CaptureTotals> {
  const sink = stream(id)
  try {
    namedNode(lab, node)
    return await nodeRecorder(lab, node, options)(sink, signal, () => notify(true))
  } finally {
    sink.end()
  }
}

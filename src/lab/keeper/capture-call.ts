/** The keeper's side of a lab's `capture`. A kernel's interfaces can be tapped only in the lab's user namespace. */
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import type { PacketRecorder, RecordingOptions } from '../capture/recording.ts'
import { namedNode } from '../kinds/lab-nodes.ts'
import { nodeRecorder } from '../kinds/node-recorder.ts'
import type { KeeperContext } from './context.ts'

interface CaptureCall {
  readonly node: string
  readonly options: RecordingOptions
  /** The stream that takes the pcapng file. */
  readonly id: number
}

/** `started` comes once packets are recorded. */
export type CaptureNews = 'started' | { readonly warning: string }

export async function capture(
  { lab, caller, signal, stream, notify }: KeeperContext,
  { node, options, id }: CaptureCall,
): Promise<CaptureTotals> {
  const sink = stream(id)
  try {
    namedNode(lab, node)
    const record = (await nodeRecorder(lab, node, options, caller)) as PacketRecorder
    const warn = (warning: string): void => notify({ warning } satisfies CaptureNews)
    return await record(sink, signal, () => notify('started' satisfies CaptureNews), warn)
  } finally {
    sink.end()
  }
}

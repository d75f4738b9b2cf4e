/** A capture at a joint. One runs at a time, and stays in the browser's memory until it is saved or discarded. */
import { computed, signal } from '@preact/signals'
import type { VNode } from 'preact'
import { bytesText, counted } from '../format.ts'
import { problem, request, withQuestion } from '../server.ts'
import { CLOSING_BLOCK, wholeBlocks } from './pcapng.ts'

/** Size at which a capture stops by itself. */
const CAPTURE_BYTES_MAX = 64 * 1024 * 1024

/** A joint: right below the instance `module` of a stream. */
export interface JointName {
  readonly node: string
  readonly stream: string
  readonly module: string
}

interface PageCapture {
  readonly at: JointName
  readonly bytes: number
  readonly stop: AbortController
  /** Null while the capture runs. */
  readonly file: { readonly url: string; readonly packets: number; readonly ending: string } | null
}

const capture = signal<PageCapture | null>(null)
export const isCapturing = computed(() => capture.value?.file === null)

function discard(): void {
  if (capture.value?.file) URL.revokeObjectURL(capture.value.file.url)
  capture.value = null
}

/** Captures until the user stops it, the stream ends or the limit is reached. A refusal goes to {@link problem}. */
export async function captureJoint(at: JointName): Promise<void> {
  const stop = new AbortController()
  const chunks: Uint8Array<ArrayBuffer>[] = []
  let [bytes, ending] = [0, 'The stream has ended.']
  discard()
  problem.value = null
  capture.value = { at, bytes, stop, file: null }
  try {
    const response = await request(withQuestion('capture', at), { signal: stop.signal }).catch(error => {
      if (!stop.signal.aborted) problem.value = error.message
    })
    if (!response) return discard()
    const reader = response.body!.getReader()
    for (let got = await reader.read(); !got.done; got = await reader.read()) {
      chunks.push(got.value)
      bytes += got.value.length
      capture.value = { at, bytes, stop, file: null }
      if (bytes >= CAPTURE_BYTES_MAX) stop.abort()
    }
  } catch {
    ending = stop.signal.aborted ? '' : 'The connection broke.'
  }
  if (bytes >= CAPTURE_BYTES_MAX) ending = 'It stopped at its limit; "putnext capture" has none.'
  const all = new Blob(chunks)
  const whole = wholeBlocks(await all.arrayBuffer())
  const parts = [all.slice(0, whole.bytes), stop.signal.aborted && whole.packets > 0 ? CLOSING_BLOCK : '']
  const url = URL.createObjectURL(new Blob(parts, { type: 'application/x-pcapng' }))
  capture.value = { at, bytes: whole.bytes, stop, file: { url, packets: whole.packets, ending } }
}

export function CaptureBar(): VNode | null {
  if (capture.value === null) return null
  const { at, bytes, stop, file } = capture.value
  const place = `${at.stream} of ${at.node}`
  return (
    <div class="bar capture">
      <span role="status">
        {file === null
          ? `Capturing on ${place}`
          : `Captured ${counted(file.packets, 'packet')} on ${place}. ${file.ending}`}
      </span>
      <span class="aside">{bytesText(bytes)}</span>
      <span class="group last">
        {file !== null && (
          <a href={file.url} download={`${at.node}-${at.stream}.pcapng`.replace(/[^\w.-]/g, '_')}>
            Save as pcapng
          </a>
        )}
        <button type="button" onClick={() => (file === null ? stop.abort() : discard())}>
          {file === null ? 'Stop' : 'Discard'}
        </button>
      </span>
    </div>
  )
}

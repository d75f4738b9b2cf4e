/** Captures at joints. One runs at a time. Each stays in the browser until it is saved or discarded. */
import { computed, effect, signal } from '@preact/signals'
import type { VNode } from 'preact'
import { WHOLE_NODE } from '../../timeline/api-types.ts'
import { bytesText, counted } from '../format.ts'
import { problem, request, withQuestion } from '../server.ts'
import { handOver, takeOver } from './hand-over.ts'
import { CLOSING_BLOCK, wholeBlocks } from './pcapng.ts'

/** Size at which a capture stops by itself. */
const CAPTURE_BYTES_MAX = 64 * 1024 * 1024
/** Most captures that wait to be saved. */
const UNSAVED_MAX = 4

/** A joint: right below the instance `module` of a stream. */
export interface JointName {
  readonly node: string
  readonly stream: string
  readonly module: string
}

interface CaptureFile {
  readonly at: JointName
  readonly bytes: ArrayBuffer
  readonly packets: number
  /** Sentences on why it ended, and on the run that it is of. */
  readonly ending: string
}

interface EndedCapture {
  readonly file: CaptureFile
  readonly url: string
  readonly isSaved: boolean
}

const running = signal<{ readonly at: JointName; readonly stop: AbortController } | null>(null)
const runningBytes = signal(0)
/** Resolves when the latest capture has ended. */
let recording = Promise.resolve()
const ended = signal<readonly EndedCapture[]>([])
const unsaved = computed(() => ended.value.filter(({ isSaved }) => !isSaved))
export const isCapturing = computed(() => running.value !== null)

function keep(file: CaptureFile): void {
  const url = URL.createObjectURL(new Blob([file.bytes], { type: 'application/x-pcapng' }))
  ended.value = [...ended.value, { file, url, isSaved: false }]
}

function discard({ url }: EndedCapture): void {
  URL.revokeObjectURL(url)
  ended.value = ended.value.filter(one => one.url !== url)
}

/** Captures until the user stops it, the stream ends or the limit is reached. A refusal goes to {@link problem}. */
export function captureJoint(at: JointName): void {
  const isFull = unsaved.value.length >= UNSAVED_MAX
  problem.value = isFull ? `The page holds ${UNSAVED_MAX} captures: save or discard one first.` : null
  if (isFull) return
  for (const one of ended.value) if (one.isSaved) discard(one)
  const stop = new AbortController()
  runningBytes.value = 0
  running.value = { at, stop }
  recording = record(at, stop).finally(() => {
    running.value = null
  })
}

async function record(at: JointName, stop: AbortController): Promise<void> {
  const chunks: Uint8Array<ArrayBuffer>[] = []
  let ending = 'The stream has ended.'
  try {
    const response = await request(withQuestion('capture', at), { signal: stop.signal }).catch(error => {
      if (!stop.signal.aborted) problem.value = error.message
    })
    if (!response) return
    const reader = response.body!.getReader()
    for (let got = await reader.read(); !got.done; got = await reader.read()) {
      chunks.push(got.value)
      runningBytes.value += got.value.length
      if (runningBytes.value >= CAPTURE_BYTES_MAX) stop.abort()
    }
  } catch {
    ending = stop.signal.aborted ? '' : 'The connection broke.'
  }
  if (runningBytes.value >= CAPTURE_BYTES_MAX) ending = 'It stopped at its limit; "putnext capture" has none.'
  const all = new Blob(chunks)
  const { bytes, packets } = wholeBlocks(await all.arrayBuffer())
  const whole = new Blob([all.slice(0, bytes), stop.signal.aborted && packets > 0 ? CLOSING_BLOCK : ''])
  keep({ at, bytes: await whole.arrayBuffer(), packets, ending })
}

/** Ends a capture that runs, and leaves the unsaved ones for the page after a reload. */
export async function handOverCaptures(): Promise<void> {
  running.value?.stop.abort()
  await recording
  if (unsaved.value.length === 0) return
  const files = unsaved.value.map(({ file }) => ({ ...file, ending: 'It is from before the lab changed.' }))
  // If the browser cannot store them, it asks before the reload.
  await handOver(files).then(
    () => ended.value.forEach(discard),
    () => {},
  )
}

takeOver<CaptureFile[]>().then(
  files => files?.forEach(keep),
  (error: Error) => (problem.value = `The captures from before the reload are lost: ${error.message}`),
)

effect(() => {
  if (!isCapturing.value && unsaved.value.length === 0) return
  const ask = (event: Event): void => event.preventDefault()
  addEventListener('beforeunload', ask)
  return () => removeEventListener('beforeunload', ask)
})

const formatJoint = ({ stream, node }: JointName): string => `${stream} of ${node}`

function EndedBar({ capture }: { readonly capture: EndedCapture }): VNode {
  const { at, bytes, packets, ending } = capture.file
  const name = at.stream === WHOLE_NODE ? at.node : `${at.node}-${at.stream}`
  const noteSaved = (): void => {
    ended.value = ended.value.map(one => (one === capture ? { ...one, isSaved: true } : one))
  }
  return (
    <div class="bar capture">
      <span role="status">{`Captured ${counted(packets, 'packet')} on ${formatJoint(at)}. ${ending}`}</span>
      <span class="aside">{bytesText(bytes.byteLength)}</span>
      <span class="group last">
        <a href={capture.url} download={`${name}.pcapng`.replace(/[^\w.-]/g, '_')} onClick={noteSaved}>
          Save as pcapng
        </a>
        <button type="button" onClick={() => discard(capture)}>
          Discard
        </button>
      </span>
    </div>
  )
}

export function CaptureBar(): VNode {
  const now = running.value
  return (
    <>
      {ended.value.map(capture => (
        <EndedBar key={capture.url} capture={capture} />
      ))}
      {now !== null && (
        <div class="bar capture">
          <span role="status">{`Capturing on ${formatJoint(now.at)}`}</span>
          <span class="aside">{bytesText(runningBytes.value)}</span>
          <span class="group last">
            <button type="button" onClick={() => now.stop.abort()}>
              Stop
            </button>
          </span>
        </div>
      )}
    </>
  )
}

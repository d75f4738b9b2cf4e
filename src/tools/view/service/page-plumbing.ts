/** The page's changes and captures on a node of this process. */
import { Readable } from 'node:stream'
import { valueWarnings } from '../../../node/control/change-warnings.ts'
import { changeStream, type PlumbedNode, startCapture } from '../../../node/plumbing/change-stream.ts'
import type { StreamChange } from '../../../node/plumbing/stream-change.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { PageJoint, PlumbingChange } from './page-source.ts'

/** Most bytes of a capture that wait for a slow reader; then the capture ends. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024

/** The modules of Putnext that take texts, none of which names a file or is code. */
const TAKE_ANY_OPTIONS: readonly string[] = ['impair', 'integrity']

/** True for options without any text, which a module could take for a path or for code. */
const hasNoText = (options: unknown): boolean =>
  typeof options === 'object' &&
  Object.entries(options ?? {}).every(
    ([name, value]) =>
      /^[a-z][\w-]*$/i.test(name) && (typeof value === 'number' || typeof value === 'boolean'),
  )

/** @throws StackError `ERR_ACCESS` for options that could make the node open a file or run code, with its own rights */
export function toStreamChange(change: PlumbingChange): Exclude<StreamChange, { op: 'faults' }> {
  const { stream, module } = change.at
  if (change.op === 'remove') return { op: change.op, stream, module }
  if (!TAKE_ANY_OPTIONS.includes(change.module) && !hasNoText(change.options ?? {}))
    throw new StackError(
      'ERR_ACCESS',
      `the web UI gives ${change.module} only numbers, true and false, since a text could name a file`,
      { hint: 'use putnext plumb for other options; for a file of packets, choose "Capture here"' },
    )
  return { op: change.op, stream, below: module, module: change.module, options: change.options }
}

/** @returns the warnings that `putnext plumb` would print */
export async function plumbOn(node: PlumbedNode, change: PlumbingChange): Promise<string[]> {
  const request = toStreamChange(change)
  const stream = await changeStream(node, request)
  return valueWarnings(stream, request)
}

export async function* captureOn(
  node: PlumbedNode,
  { stream, module }: PageJoint,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const chunks = new Readable({ read() {} })
  const write = (bytes: Uint8Array): void => {
    chunks.push(Buffer.from(bytes))
    // The module is writing, so it may be removed only later.
    if (chunks.readableLength > WAITING_BYTES_MAX) setImmediate(() => end())
  }
  const sink = { startedAtUs: node.runtime.wallMs() * 1_000, write }
  const { done, end } = await startCapture(node, { stream, module }, () => sink)
  void done.then(() => chunks.push(null))
  signal.addEventListener('abort', end, { once: true })
  try {
    if (signal.aborted) end()
    yield* chunks
  } finally {
    signal.removeEventListener('abort', end)
    end()
  }
}

/** Injects packets from outside into a stream, as if a neighbouring module had sent them. */
import { StackError } from '../../stack/base/errors.ts'
import { messageFrom } from '../../stack/streams/mblk/pullup.ts'
import { put } from '../../stack/streams/putnext.ts'
import { canput } from '../../stack/streams/queue.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { findStream, instanceBelow } from './plumbing.ts'
import type { InjectRequest } from './requests.ts'

export interface Injected {
  readonly injected: number
  /** Number of packets refused because the stream was full or no memory was left. */
  readonly refused: number
}

/** @throws StackError `ERR_NOT_FOUND`, `ERR_PLUMBING` for an invalid injection point */
export function injectPackets(runtime: Runtime, request: InjectRequest): Injected {
  const { stream, module = 'head', direction, packets } = request
  const above = instanceBelow(findStream(runtime, stream), module)
  const to = direction === 'up' ? above : above.other.next
  if (to === null) throw new StackError('ERR_PLUMBING', `nothing is below ${module} of ${stream}`)
  let injected = 0
  for (const text of packets) {
    // Check each time, because a module that throws is removed.
    if (to.removed || !canput(to)) break
    const bytes = Buffer.from(text, 'base64')
    const mp = messageFrom(runtime.arena, bytes, 0, bytes.length, 'edge')
    if (mp === null) break
    put(to, mp)
    injected++
  }
  return { injected, refused: packets.length - injected }
}

/** The carrier of a link. A lab keeps the routes of a link that it has cut, so IP still regards that link as up. */

import { Tun } from '../../stack/driver/tun.ts'
import type { Impair } from '../../stack/module/impair/impair.ts'
import type { Stream } from '../../stack/streams/stream.ts'

/** Whether a link's interface is down or has no carrier, or the module `impair` has cut its wire in any direction. */
export function isUnplugged(stream: Stream): boolean {
  const { state } = stream.bottom
  if (state instanceof Tun) return (state.seen?.down ?? null) !== null
  return stream.instances().some(({ queue }) => {
    if (queue.info.name !== 'impair') return false
    const { options } = queue.state as Impair
    return options.out.partition || options.in.partition
  })
}

/** Keeps the instances of `impair` for chosen traffic at the top of a link's stream. */
import { Impair } from '../../stack/module/impair/impair.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import type { Stream } from '../../stack/streams/stream.ts'

const selectiveImpairs = (stream: Stream): Impair[] =>
  stream
    .instances()
    .flatMap(({ queue: { state } }) => (state instanceof Impair && state.options.only ? state : []))

/** An instance that stays keeps its waiting packets. @returns the instances */
export function setTrafficModules(
  stream: Stream,
  wanted: readonly { readonly only: { readonly name: string } }[],
): Impair[] {
  const there = new Map(selectiveImpairs(stream).map(one => [one.options.only!.name, one]))
  for (const options of wanted) {
    const instance = there.get(options.only.name)
    there.delete(options.only.name)
    if (instance === undefined) stream.insert('impair', options, stream.top)
    else instance.change(parseImpairOptions(options))
  }
  for (const { q } of there.values()) stream.remove(q)
  return selectiveImpairs(stream)
}

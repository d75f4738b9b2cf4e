/** Loads the measurement of lateness with the first link in real time, since most nodes have none. */
import type { Runtime } from '../../streams/runtime.ts'
import type { LinkTiming } from './link-timing.ts'

let loaded: typeof LinkTiming | undefined

export async function loadLinkTiming(): Promise<typeof LinkTiming> {
  loaded ??= (await import('./link-timing.ts')).LinkTiming
  return loaded
}

/** Calls back at once if the code is loaded, and otherwise within some ms. */
export function withLinkTiming(
  runtime: Runtime,
  place: string,
  use: (Timing: typeof LinkTiming) => void,
): void {
  if (loaded !== undefined) return use(loaded)
  loadLinkTiming().then(use, (error: Error) => noteUnmeasured(runtime, place, error))
}

/** A check that could not be loaded must not look like one that found nothing. */
export function noteUnmeasured({ deviations }: Runtime, place: string, { message }: Error): void {
  const [text, remedy] = [`of the timing left out: ${message}`, 'remove the cause, and repeat the run']
  deviations.note({ kind: 'skipped', place, count: 1, unit: 'check', text, remedy })
}

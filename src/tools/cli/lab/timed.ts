import type { Output } from '../output.ts'

/** Returns a progress printer that prefixes the elapsed time. */
export function timed(out: Output): (text: string) => void {
  const start = performance.now()
  return text => out.note(`[${((performance.now() - start) / 1_000).toFixed(2).padStart(6)} s] ${text}`)
}

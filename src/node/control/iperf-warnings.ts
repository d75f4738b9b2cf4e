/** Finds out whether the congestion control of a client's test had the ECN that it needs. */
import type { Runtime } from '../../stack/streams/runtime.ts'
import { congestionControlsOf, controlOf } from '../../stack/transport/congestion/controls.ts'
import type { EndLine } from '../services/iperf/lines.ts'

/** Call this before the test. @returns a function that gives the warnings for its end */
export function watchEcn(runtime: Runtime): (end: EndLine) => string[] {
  const missing = () =>
    runtime.deviations.read().deviations.filter(({ kind }) => kind === 'skipped' || kind === 'late')
  const before = new Map(missing().map(({ kind, place, count }) => [`${kind} ${place}`, count]))
  return ({ streams, congestion: { own, remote } }) => {
    const controls = congestionControlsOf(runtime)
    const control = controlOf(own, controls)
    if (control === undefined || !streams.some(({ sending }) => sending)) return []
    const found = missing().find(
      ({ kind, place, count }) => place === `tcp/${control.name}` && count !== before.get(`${kind} ${place}`),
    )
    if (found !== undefined) return [`the test was ${found.text}; ${found.remedy}`]
    if (!control.exactEcn || remote === '' || controlOf(remote, controls)?.exactEcn) return []
    return [
      `${control.name} needs a receiver that echoes each ECN mark, but the server used ${remote}; give the server this control too`,
    ]
  }
}

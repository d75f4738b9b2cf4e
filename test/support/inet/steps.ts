/**
 * Work, counted instead of timed: how often the blocks of our own source were entered, loops included, as V8 counts them for coverage. The
 * same run gives the same number on any machine, however busy.
 */
import { Session } from 'node:inspector'

interface Coverage {
  readonly result: readonly {
    readonly url: string
    readonly functions: readonly { readonly ranges: readonly { readonly count: number }[] }[]
  }[]
}

// V8 counts blocks only in functions that it compiles after this. So a file that counts needs a process of its own:
// see scripts/project/test/fast.config.mjs.
const session = new Session()
session.connect()
session.post('Profiler.enable')
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })

/** @returns steps that `run` takes in the files whose path has `part` in it */
export function countSteps(part: string, run: () => void): number {
  let steps = 0
  // Taking the counts resets them.
  session.post('Profiler.takePreciseCoverage')
  run()
  session.post('Profiler.takePreciseCoverage', (error, coverage) => {
    if (error !== null) throw error
    for (const { url, functions } of (coverage as Coverage).result)
      if (url.includes(part))
        for (const { ranges } of functions) for (const { count } of ranges) steps += count
  })
  return steps
}

/** Finds the line of the test that is calling the simulator. */

import { dirname, relative } from 'node:path'
import { fileFrames } from '../../../stack/base/stack-trace.ts'
import { outsideIncarnations } from '../incarnation.ts'
import { testGlobal } from './context.ts'

/** Enough frames to pass those of the simulator. */
const FRAMES = 10

/** The runner applies its source maps only to errors of the test's context. */
function currentStack(): string {
  const { Error: TestError } = testGlobal()
  const { stackTraceLimit } = TestError
  Reflect.set(TestError, 'stackTraceLimit', FRAMES)
  const error = new TestError()
  Reflect.set(TestError, 'stackTraceLimit', stackTraceLimit)
  return String(error.stack)
}

/** @returns the place as `shop.test.js:12:5`, or an empty text if the stack has no frame of the test */
export const callerLocation = (): string =>
  outsideIncarnations(() => {
    const locations = fileFrames(currentStack()).map(({ file, line, column }) => `${file}:${line}:${column}`)
    // The first frame is in this file, or in the bundle that has it. The simulator's other frames are nearby.
    const own = `${dirname(locations[0] ?? '/').replace(/\/runner$/, '')}/`
    const location = locations.find(one => !one.startsWith(own))
    return location === undefined ? '' : relative('.', location)
  })

// @module-tag short
/** Runs a program of a guide, and compares its output with the text that follows it there. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { ROOT } from '../project/tree.ts'

it.each([
  ['docs/guides/sockets.md', '# '],
  ['docs/guides/copy-avoidance.md', "## Read the stack's counters"],
  ['docs/guides/write-a-module.md', '## Test a module'],
])('the first program of %s after "%s"', async (page, heading) => {
  const guide = readFileSync(join(ROOT, page), 'utf8')
  const [, program, output] = /^```js\n(.*?)^```$.*?^```text\n(.*?)^```$/ms.exec(
    guide.slice(guide.indexOf(heading)),
  )!
  // In the package's folder, imports of "putnext" resolve to the package itself.
  const run = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program!], { cwd: ROOT })
  expect((await run).stdout).toBe(output)
})

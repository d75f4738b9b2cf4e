/** The complete module of docs/reference/modules.md. */
import { execFile } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { ROOT } from '../project/tree.ts'

it('late.mjs passes putnext module check', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'putnext-late-'))
  const [, source] = /^```js\n(.*?)^```$/ms.exec(
    readFileSync(join(ROOT, 'docs/reference/modules.md'), 'utf8'),
  )!
  const file = join(folder.path, 'late.mjs')
  writeFileSync(file, source!)
  const args = [join(ROOT, 'dist/cli/main.js'), 'module', 'check', file]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  expect(stdout).toMatch(/^all \d+ rules kept$/m)
})

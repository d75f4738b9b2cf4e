import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'

test('scripts/test starts before any package is installed, since it installs them itself', () => {
  using clone = mkdtempDisposableSync(join(tmpdir(), 'putnext-clone-'))
  cpSync(new URL('../../scripts', import.meta.url), join(clone.path, 'scripts'), { recursive: true })
  const runner = join(clone.path, 'scripts/project/test/run.mjs')
  expect(execFileSync(process.execPath, [runner, '--help'], { encoding: 'utf8' })).toContain('scripts/test')
})

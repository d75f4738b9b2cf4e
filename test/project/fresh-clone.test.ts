import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempDisposableSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')

test('scripts/test starts before any package is installed, since it installs them itself', () => {
  using clone = mkdtempDisposableSync(join(tmpdir(), 'putnext-clone-'))
  cpSync(join(ROOT, 'scripts'), join(clone.path, 'scripts'), { recursive: true })
  // The runner only lists and reads these.
  for (const folder of ['src', 'test']) symlinkSync(join(ROOT, folder), join(clone.path, folder))
  const runner = join(clone.path, 'scripts/project/test/run.mjs')
  expect(execFileSync(process.execPath, [runner, '--help'], { encoding: 'utf8' })).toContain('scripts/test')
})

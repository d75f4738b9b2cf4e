import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { tryUserNamespace } from './privileges.ts'

it('a refused user namespace is a missing privilege, with the reason that unshare gave', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-unshare-'))
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  })
  writeFileSync(join(folder, 'unshare'), '#!/bin/sh\necho Operation not permitted >&2; exit 1', {
    mode: 0o755,
  })
  vi.stubEnv('PATH', folder)
  expect(tryUserNamespace()).toMatchObject({ way: 'none', missing: 'Operation not permitted' })
})

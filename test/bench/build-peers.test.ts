// @module-tag short
/** `scripts/build-peers` removes an old binary after a compile error, and keeps it if there is no compiler. */
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'

const PROGRAMS = ['bash', 'dirname', 'find', 'mkdir', 'mktemp', 'rm', 'uname', 'false']
const reason = process.platform === 'linux' ? '' : 'not Linux'

/** Runs a copy of the script, with no compiler on its path. */
async function rebuild(
  compiler: string,
): Promise<{ status: number | null; stderr: string; isKept: boolean }> {
  const root = mkdtempSync(join(tmpdir(), 'putnext-peers-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const path of ['scripts/build-peers', 'native-shims'])
    cpSync(join(PACKAGE_ROOT, path), join(root, path), { recursive: true })
  for (const name of PROGRAMS) symlinkSync(findProgram([name])!, join(root, name))
  mkdirSync(join(root, 'build/peers-bin'), { recursive: true })
  const old = join(root, 'build/peers-bin/udp-load')
  await writeFile(old, '')
  await utimes(old, 0, 0)
  const env = { PATH: root, CC: compiler }
  const { status, stderr } = spawnSync(join(root, 'scripts/build-peers'), { env, encoding: 'utf8' })
  return { status, stderr, isKept: existsSync(old) }
}

describe.skipIf(reason !== '')(titleWithSkipReason('a peer whose source is newer', reason), () => {
  it('is removed if it does not compile', async () => {
    expect(await rebuild('false')).toEqual({
      status: 3,
      stderr: 'build-peers: udp-load does not compile\n',
      isKept: false,
    })
  })

  it('stays where there is no compiler', async () => {
    const stderr = expect.stringMatching(/^build-peers: no C compiler found.*\n$/)
    expect(await rebuild('')).toEqual({ status: 1, stderr, isKept: true })
  })
})

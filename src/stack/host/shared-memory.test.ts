import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { sharedFiles } from './shared-memory.ts'
import { missing, shim, titleWithSkipReason } from './testing/requirements.ts'

/** A multiple of every page size. */
const PIECE = 65_536
const reason = missing('shim', 'namespaces')

function smallFolder(options: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-shared-'))
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'small', folder])
  onTestFinished(() => {
    execFileSync('umount', ['-l', folder])
    rmSync(folder, { recursive: true })
  })
  return folder
}

describe.skipIf(reason !== '')(titleWithSkipReason('host/shared-memory', reason), () => {
  it('leaves half of a small file system to others, and keeps its reserved part when they fill it', () => {
    const folder = smallFolder(`size=${8 * PIECE}`)
    const [files, path] = [sharedFiles(shim!), join(folder, '0')]
    const bytes = files.map(path, 100 * PIECE, PIECE)!
    const granted = [1, 2, 3, 4].map(piece => files.reserve(path, piece * PIECE, PIECE))
    expect(granted).toEqual([true, true, true, false])
    writeFileSync(join(folder, 'other'), new Uint8Array(4 * PIECE))
    expect(statfsSync(folder).bavail).toBe(0)
    bytes.fill(7, 0, 4 * PIECE)
    expect(
      files
        .map(path, 100 * PIECE, PIECE)!
        .subarray(0, 4 * PIECE)
        .every(byte => byte === 7),
    ).toBe(true)
    expect(files.map(join(folder, '1'), 100 * PIECE, PIECE)).toBeNull()
    expect(readdirSync(folder).sort()).toEqual(['0', 'other'])
  })

  it.each([
    ['size=0', true],
    ['nr_inodes=1', false],
  ])('with %s, has a file: %s', (options, hasFile) => {
    expect(sharedFiles(shim!).map(join(smallFolder(options), '0'), PIECE, PIECE) !== null).toBe(hasFile)
  })
})

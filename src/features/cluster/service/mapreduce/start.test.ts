import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { Disk, DiskLock } from '../../../../stack/machine/disk.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import { makeOwnFolder } from './start.ts'

it('a node removes the folders of dead nodes, and never that of one that is about to lock its own', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'putnext-folders-'))
  onTestFinished(() => rmSync(parent, { recursive: true }))
  const startAndEndAnother = async (): Promise<void> =>
    (await makeOwnFolder(new HostDisk(null), parent)).lock?.release()
  class SlowToLock extends HostDisk {
    override async lock(path: string): Promise<DiskLock> {
      writeFileSync(path, '')
      await startAndEndAnother()
      return super.lock(path)
    }
  }

  const { own, lock } = await makeOwnFolder(new SlowToLock(null), parent)
  await startAndEndAnother()
  expect(existsSync(own)).toBe(true)
  await lock!.release()
  await startAndEndAnother()
  expect(existsSync(own)).toBe(false)
})

it('a node with a simulated disk starts, and leaves the folder of a real one alone', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'putnext-folders-'))
  onTestFinished(() => rmSync(parent, { recursive: true }))
  const real = await makeOwnFolder(new HostDisk(null), parent)
  onTestFinished(() => real.lock!.release())
  const locksAnything = { lock: async () => ({ release: async () => {} }) } as unknown as Disk
  const { own } = await makeOwnFolder(locksAnything, parent)
  expect([existsSync(real.own), existsSync(own)]).toEqual([true, true])
})

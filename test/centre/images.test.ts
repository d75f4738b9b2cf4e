/** A node's images on a virtual disk, with a fault at every step. */
import { describe, expect, it } from 'vitest'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { DiskImages } from '../../src/features/centre/managed/disk-images.ts'
import { makePackage, type SignedPackage } from '../../src/features/centre/service/package/release.ts'
import type { Assignment } from '../../src/features/centre/service/protocol/messages.ts'
import { VirtualDisk } from '../../src/lab/sim/disk.ts'
import { VirtualTime } from '../../src/lab/sim/machine.ts'
import { importFile } from '../../src/node/modules/module-loader.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { seedsOf } from '../support/run-size.ts'

const key = newSigningKey()
const pack = (version: string, files: Record<string, string>): Promise<SignedPackage> =>
  makePackage({ kind: 'service', name: 'web', version, files }, key)
const [one, two, three] = (await Promise.all(
  ['1', '2', '3'].map(version => pack(version, { 'web.mjs': `export default ${version}` })),
)) as [SignedPackage, SignedPackage, SignedPackage]

const image = (id: string, { release }: SignedPackage): Assignment => ({
  ...{ id, values: { hosts: { [id.repeat(600)]: [] } }, local: [] },
  ...{ packages: [release], onTrial: false, restart: 0 },
})

function makeDisk(seed = 1): VirtualDisk {
  const now = () => new VirtualTime().now()
  return new VirtualDisk({ now, setAlarm: (_, act) => void Promise.resolve().then(act) }, new Prng(seed))
}

const open = (disk: VirtualDisk, keys = [key]): Promise<DiskImages> =>
  DiskImages.open(disk.mount(), '/n', keys)
const pathsOf = (disk: VirtualDisk): string[] => disk.platter.files.map(({ path }) => path).sort()
const stateOf = ({ current, isOnTrial, failure }: DiskImages): string =>
  `${current?.id ?? 'none'}${isOnTrial ? ' on trial' : ''}${failure === null ? '' : `, ${failure.id} failed`}`

async function install(images: DiskImages, id: string, signed: SignedPackage): Promise<void> {
  await images.add(signed.release, signed.archive)
  await images.begin(image(id, signed))
  await images.confirm()
}

/** Each step with the state after it. */
const STEPS: readonly (readonly [(images: DiskImages) => Promise<unknown>, string])[] = [
  [images => images.add(one.release, one.archive), 'none'],
  [images => images.begin(image('a', one)), 'a on trial'],
  [images => images.confirm(), 'a'],
  [images => images.add(two.release, two.archive), 'a'],
  [images => images.begin(image('b', two)), 'b on trial'],
  [images => images.countStart(), 'b on trial'],
  [images => images.goBack('it crashed'), 'a, b failed'],
  [images => images.add(two.release, two.archive), 'a, b failed'],
  [images => images.begin(image('c', two)), 'c on trial'],
  [images => images.begin(image('d', two)), 'd on trial'],
  [images => images.confirm(), 'd'],
  [images => images.add(three.release, three.archive), 'd'],
  [images => images.begin(image('e', three)), 'e on trial'],
  [images => images.confirm(), 'e'],
  [images => images.begin(image('f', three)), 'f on trial'],
  [images => images.goBack('too slow'), 'e, f failed'],
  [images => images.goBack('it crashed later'), 'd, e failed'],
]

/** Runs the steps with a fault at one operation. @returns the states that may follow; null if no fault came */
async function runUntilFault(disk: VirtualDisk, kind: string, at: number): Promise<string[] | null> {
  const images = await open(disk)
  let left = at
  const died = new Promise<'died'>(resolve => {
    disk.settings.fault = () => {
      if (left-- !== 0) return null
      if (kind === 'power') return { kind, onPowerOff: () => resolve('died') }
      if (kind === 'full' || kind === 'error') return { kind }
      disk.unmount()
      resolve('died')
      return null
    }
  })
  let before = 'none'
  for (const [step, after] of STEPS) {
    const outcome = await Promise.race([died, step(images).catch(() => 'failed')])
    if (left < 0) return outcome === 'died' || outcome === 'failed' ? [before, after] : [after]
    expect(stateOf(images)).toBe(after)
    before = after
  }
  return null
}

describe('the images of a node', () => {
  it.each([['full', 1], ['kill', 1], ['error', 1], ...seedsOf(4).map(seed => ['power', seed])] as [
    string,
    number,
  ][])('are whole after the fault "%s" at any operation (seed %i)', async (kind, seed) => {
    for (let at = 0; ; at++) {
      const disk = makeDisk(seed * 1_000 + at)
      const allowed = await runUntilFault(disk, kind, at)
      if (allowed === null) return expect(at).toBeGreaterThan(100)
      const images = await open(disk)
      expect(allowed, `operation ${at}`).toContain(stateOf(images))
      expect(images.problems).toEqual([])
      // The next upgrade works, and leaves nothing of the interrupted one.
      await install(images, 'y', one)
      await install(images, 'z', two)
      expect(pathsOf(disk)).toHaveLength(4)
    }
  })

  it('refuse a package on a full disk, and still go back with the reason', async () => {
    const disk = makeDisk()
    const images = await open(disk)
    await install(images, 'a', one)
    await images.begin(image('b', one))
    const paths = pathsOf(disk)
    disk.settings.sizeBytes = disk.platter.bytes
    await expect(images.add(two.release, two.archive)).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
    await expect(images.begin(image('c', one))).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
    expect(pathsOf(disk)).toEqual(paths)
    await images.goBack('it hangs', 'cut-off')
    disk.losePower()
    expect(await open(disk)).toMatchObject({
      current: { id: 'a' },
      failure: { id: 'b', reason: 'it hangs', code: 'cut-off' },
    })
  })

  it('are verified again at each start', async () => {
    const disk = makeDisk()
    const images = await open(disk)
    await install(images, 'a', one)
    await install(images, 'b', two)
    expect(stateOf(await open(disk, [newSigningKey()]))).toBe('none')
    disk.platter.find(`/n/packages/${two.release.digest}.tgz`).rot(new Prng(1))
    const again = await open(disk)
    expect([stateOf(again), again.has(two.release)]).toEqual(['a', false])
    expect(again.problems).toEqual([expect.stringContaining('does not fit its signature')])
  })

  it('give a trial three starts', async () => {
    const disk = makeDisk()
    await (await open(disk)).begin({ ...image('a', one), packages: [] })
    for (const mayStart of [true, true, true, false])
      expect(await (await open(disk)).countStart()).toBe(mayStart)
  })

  it('load a package with its dependencies from memory', async () => {
    const signed = await pack('4', {
      'web.mjs': `import a from './lib/a.js'; import b from 'b/sub/x'; import c from 'c'; import { sep } from 'path'
        export default [a, b, c, sep, await import('gone').catch(error => error.message)]`,
      'lib/a.js': 'export default "a"',
      'node_modules/b/package.json': '{"exports":{"./sub/*":{"require":"./no.js","import":"./*.mjs"}}}',
      'node_modules/b/x.mjs': 'export default "b"',
      'node_modules/c/package.json': '{"main":"lib"}',
      'node_modules/c/lib/index.js': 'module.exports = require("./data").c',
      'node_modules/c/lib/data.json': '{"c":"c"}',
    })
    const disk = makeDisk()
    await install(await open(disk), 'a', signed)
    const { exported } = await importFile((await open(disk)).entryOf(signed.release), '.')
    expect(exported['default']).toEqual(['a', 'b', 'c', '/', expect.stringContaining('web@4 lacks "gone"')])
  })
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { World } from '../../entry/sim.ts'
import { Prng } from '../../stack/base/prng.ts'
import type { Disk } from '../../stack/machine/disk.ts'
import { HostMachine } from '../../stack/machine/host.ts'
import type { DiskFault, DiskOperation, VirtualDisk } from './disk.ts'
import { DiskImage } from './disk-image.ts'

const host = mkdtempSync(join(tmpdir(), 'putnext-disk-'))
afterAll(() => rmSync(host, { recursive: true }))

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const PAGE = 4_096

async function content(disk: Disk, path: string): Promise<string> {
  const file = await disk.open(path, 'read')
  const into = new Uint8Array(await file.size())
  expect(await file.read(into, 0)).toBe(into.length)
  await file.close()
  return new TextDecoder().decode(into)
}

async function store(disk: Disk, path: string, text: string): Promise<void> {
  const file = await disk.open(path, 'make')
  await file.write(bytes(text), 0)
  await file.sync()
  await file.close()
}

/** Runs a program on a virtual disk, whose time passes meanwhile. */
function simulated(): {
  world: World
  virtual: VirtualDisk
  run: <T>(program: (disk: Disk) => Promise<T>) => Promise<T>
} {
  const world = new World()
  const virtual = world.machine('n1').disk
  return { world, virtual, run: program => world.until(program(virtual.mount())) }
}

describe.each(['host', 'simulation'])('disk of a %s', kind => {
  const run = <T>(program: (disk: Disk) => Promise<T>): Promise<T> =>
    kind === 'host' ? program(new HostMachine().beginLife().disk) : simulated().run(program)
  const folder = kind === 'host' ? join(host, 'a/b') : '/a/b'

  it('keeps files, at any place in them', () =>
    run(async disk => {
      await disk.makeFolder(folder)
      await disk.makeFolder(folder)
      const file = await disk.open(`${folder}/f`, 'make')
      await file.write(bytes('world'), 6)
      await file.writeDurably(bytes('hello'), 0)
      await file.writeDurably(bytes(' '), 5)
      expect(await content(disk, `${folder}/f`)).toBe('hello world')
      await file.resize(5)
      await file.resize(7)
      expect(await content(disk, `${folder}/f`)).toBe('hello\0\0')
      const into = new Uint8Array(9)
      expect(await file.read(into, 3)).toBe(4)
      await file.close()
    }))

  it('renames over what is there, lists and removes', () =>
    run(async disk => {
      const place = `${folder}/names`
      await disk.makeFolder(place)
      await store(disk, `${place}/old`, 'old')
      await store(disk, `${place}/new`, 'new')
      await disk.rename(`${place}/new`, `${place}/old`)
      await disk.syncFolder(place)
      expect(await content(disk, `${place}/old`)).toBe('new')
      expect(await disk.list(place)).toEqual(['old'])
      await disk.remove(`${place}/old`)
      expect(await disk.list(place)).toEqual([])
    }))

  it('gives a second name to a file, once', () =>
    run(async disk => {
      const place = `${folder}/links`
      await disk.makeFolder(place)
      for (const name of ['a', 'b']) await store(disk, `${place}/${name}`, name)
      const wanted = ['a', 'b'].map(name => disk.link(`${place}/${name}`, `${place}/next`))
      const got = await Promise.allSettled(wanted)
      expect(got.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
      expect(got.find(({ status }) => status === 'rejected')).toMatchObject({
        reason: { code: 'ERR_ALREADY' },
      })
      const winner = got[0]!.status === 'fulfilled' ? 'a' : 'b'
      await disk.remove(`${place}/${winner}`)
      expect(await content(disk, `${place}/next`)).toBe(winner)
    }))

  it('has errors with the same codes', () =>
    run(async disk => {
      const place = `${folder}/errors`
      await disk.makeFolder(place)
      await store(disk, `${place}/f`, '')
      await expect(disk.open(`${place}/none`, 'read')).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
      await expect(disk.open(`${place}/none/f`, 'make')).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
      await expect(disk.open(`${place}/f`, 'make')).rejects.toMatchObject({ code: 'ERR_ALREADY' })
      await expect(disk.remove(`${place}/none`)).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
      await expect(disk.list(`${place}/none`)).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
    }))

  it('locks for one alone', () =>
    run(async disk => {
      const place = `${folder}/locks`
      await disk.makeFolder(place)
      const lock = await disk.lock(`${place}/lock`)
      await expect(disk.lock(`${place}/lock`)).rejects.toMatchObject({ code: 'ERR_BUSY' })
      await lock.release()
      await (await disk.lock(`${place}/lock`)).release()
    }))
})

describe('sim/disk: what a loss of power leaves', () => {
  /** What a program left behind, over many seeds. */
  async function outcomes(
    program: (disk: Disk) => Promise<void>,
    look: (disk: Disk) => Promise<string>,
  ): Promise<Set<string>> {
    const seen = new Set<string>()
    for (let seed = 1; seed <= 64; seed++) {
      const world = new World({ seed })
      const { disk } = world.machine('n1')
      await world.until(program(disk.mount()))
      disk.losePower()
      seen.add(await world.until(look(disk.mount())))
    }
    return seen
  }
  const names = async (disk: Disk): Promise<string> => (await disk.list('/')).join()

  it('a name needs the sync of its folder, data that of its file', async () => {
    const make = (disk: Disk) => store(disk, '/f', 'data')
    expect(await outcomes(make, names)).toEqual(new Set(['', 'f']))
    const makeWell = async (disk: Disk): Promise<void> => {
      await make(disk)
      await disk.syncFolder('/')
    }
    expect(await outcomes(makeWell, disk => content(disk, '/f'))).toEqual(new Set(['data']))
  })

  it('an earlier change that is synced later does not undo a rename between folders', () => {
    const platter = new DiskImage()
    for (const folder of ['/a', '/b']) platter.makeFolder(folder)
    platter.make('/a/f')
    platter.rename('/a/f', '/b/f')
    for (const folder of ['/b', '/a']) platter.syncFolder(folder)
    platter.losePower(new Prng(1))
    expect(platter.files.map(({ path }) => path)).toEqual(['/b/f'])
  })

  it('a rename leaves the old or the new file', async () => {
    const replace = async (disk: Disk): Promise<void> => {
      await store(disk, '/f', 'old')
      await store(disk, '/f.new', 'new')
      await disk.syncFolder('/')
      await disk.rename('/f.new', '/f')
    }
    expect(await outcomes(replace, disk => content(disk, '/f'))).toEqual(new Set(['old', 'new']))
  })

  it('of unsynced pages any may be there, in any order, and torn', async () => {
    const write = async (disk: Disk): Promise<void> => {
      const file = await disk.open('/f', 'make')
      await file.write(new Uint8Array(2 * PAGE).fill(0x30), 0)
      await file.sync()
      await disk.syncFolder('/')
      await file.write(new Uint8Array(2 * PAGE).fill(0x31), 0)
    }
    const seen = await outcomes(write, async disk => {
      const text = await content(disk, '/f')
      expect(text).toMatch(/^[01]{8192}$/)
      return `${text[0]}${text[PAGE]}`
    })
    expect(seen).toEqual(new Set(['00', '01', '10', '11']))
  })

  it('a durable write is there; what was written beside it need not be', async () => {
    const write = async (disk: Disk): Promise<void> => {
      const file = await disk.open('/f', 'make')
      await disk.syncFolder('/')
      await file.write(new Uint8Array(2 * PAGE).fill(0x31), 0)
      await file.writeDurably(bytes('2'), PAGE)
    }
    const seen = await outcomes(write, async disk => {
      const text = await content(disk, '/f')
      expect(text[PAGE]).toBe('2')
      return text[0]!
    })
    expect(seen).toEqual(new Set(['\0', '1']))
  })

  it('what ended by force does nothing more, and what it wrote stays', async () => {
    const { world, virtual, run } = simulated()
    const before = virtual.mount()
    await world.until(store(before, '/f', 'data'))
    let isThere = false
    void before.open('/f', 'read').then(() => {
      isThere = true
    })
    virtual.unmount()
    await world.run(1_000)
    expect(isThere).toBe(false)
    expect(await run(disk => content(disk, '/f'))).toBe('data')
  })
})

describe('sim/disk: faults', () => {
  const failing =
    (operation: DiskOperation, fault: DiskFault) =>
    (now: DiskOperation): DiskFault | null =>
      now === operation ? fault : null

  it('after a failed sync reads show what is lost, and the next sync says nothing', async () => {
    const { virtual, run } = simulated()
    await run(async disk => {
      const file = await disk.open('/f', 'make')
      await disk.syncFolder('/')
      await file.write(bytes('data'), 0)
      virtual.settings.fault = failing('sync', { kind: 'error' })
      await expect(file.sync()).rejects.toMatchObject({ code: 'ERR_HOST' })
      virtual.settings.fault = null
      await file.sync()
      expect(await content(disk, '/f')).toBe('data')
    })
    virtual.losePower()
    expect(await run(disk => content(disk, '/f'))).toBe('\0\0\0\0')
  })

  it('fills up, refuses, stalls, misdirects and rots', async () => {
    const { world, virtual, run } = simulated()
    await run(async disk => {
      const file = await disk.open('/f', 'make')
      virtual.settings.sizeBytes = 4
      await expect(file.write(bytes('12345'), 0)).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
      await file.write(bytes('1234'), 0)
      virtual.settings.fault = failing('write', { kind: 'error' })
      await expect(file.write(bytes('xxxx'), 0)).rejects.toMatchObject({ code: 'ERR_HOST' })
      virtual.settings.fault = failing('write', { kind: 'misdirected', position: 2 })
      await file.write(bytes('ab'), 0)
      expect(await content(disk, '/f')).toMatch(/^..ab$/)
      const before = world.nowMs
      virtual.settings.fault = failing('sync', { kind: 'stall', ms: 5_000 })
      await file.sync()
      expect(world.nowMs - before).toBeGreaterThan(5_000)
      const { inode } = virtual.platter.files[0]!
      const clean = await content(disk, '/f')
      inode.rot(new Prng(1))
      expect(await content(disk, '/f')).not.toBe(clean)
    })
  })
})

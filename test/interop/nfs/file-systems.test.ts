/** The file server on file systems whose inode numbers or times of birth do not tell files apart, and without root. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { Files } from '../../../src/features/nfs/client/index.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../../src/stack/kernel/index.ts'
import { FileSite } from '../../support/nfs/file-site.ts'
import { PathCalls } from '../../support/nfs/path-calls.ts'
import { MAIN } from '../guide/shell.ts'

const reason = missing('shim', 'namespaces')
const run = (program: string, ...words: readonly string[]): void =>
  void execFileSync(program, words, { stdio: 'pipe' })

describe.skipIf(reason !== '')(titleWithSkipReason('nfs on other file systems', reason), () => {
  let site: FileSite
  let scratch: string
  let mounted: string[]
  const pathOf = (name: string): string => join(site.directory, name)

  beforeEach(() => {
    site = new FileSite()
    scratch = fs.mkdtempSync(join(tmpdir(), 'putnext-disks-'))
    mounted = []
  })
  afterEach(async () => {
    if (site.node !== undefined) await site.stop()
    for (const place of mounted.reverse()) run('umount', '--lazy', place)
    for (const folder of [scratch, site.directory]) fs.rmSync(folder, { recursive: true })
  })

  /** @returns false if this kernel cannot */
  function mount(place: string, ...words: readonly string[]): boolean {
    return spawnSync('mount', [...words, place]).status === 0 && mounted.push(place) > 0
  }

  function mountDisk(mebibytes: number, maker: string, ...options: readonly string[]): boolean {
    if (findProgram([maker]) === null) return false
    const image = join(scratch, 'disk')
    fs.writeFileSync(image, '')
    fs.truncateSync(image, mebibytes * 2 ** 20)
    run(maker, '-q', ...options, image)
    return mount(site.directory, '-o', 'loop', image)
  }

  async function serve(uid = 0): Promise<PathCalls> {
    if (site.node !== undefined) await site.stop()
    await site.start()
    const client = await site.client(uid)
    return new PathCalls(client.nfs, await site.root(client))
  }

  it('Btrfs: a file and its copy in a snapshot are two files', async ({ skip }) => {
    if (!mountDisk(128, 'mkfs.btrfs')) skip('no mkfs.btrfs, Btrfs or loop device')
    run('btrfs', 'subvolume', 'create', pathOf('live'))
    fs.writeFileSync(pathOf('live/a'), 'old')
    run('btrfs', 'subvolume', 'snapshot', pathOf('live'), pathOf('copy'))
    const first = await serve()
    const [live, copy] = [await first.handleOf('live/a'), await first.handleOf('copy/a')]
    await first.write(live, 'new')
    const calls = await serve()
    expect([await calls.read(copy), await calls.read(live)]).toEqual(['old', 'new'])
    fs.rmSync(pathOf('copy/a'))
    await expect(calls.read(copy)).rejects.toThrow('ESTALE')
  })

  it('ext3: a handle does not reach the next file with its inode number, and users leave root its reserve', async ({
    skip,
  }) => {
    if (!mountDisk(4, 'mkfs.ext3', '-I', '128', '-m', '40')) skip('no mkfs.ext3, ext3 or loop device')
    fs.mkdirSync(pathOf('d'))
    fs.writeFileSync(pathOf('d/a'), 'first')
    const calls = await serve(1_000)
    const old = await calls.handleOf('d/a')
    fs.rmSync(pathOf('d/a'))
    // It gets the lowest free inode number.
    for (const name of 'ab') fs.writeFileSync(pathOf(`d/${name}`), 'second')
    await expect(calls.read(old)).rejects.toThrow('ESTALE')
    fs.chownSync(pathOf('d/b'), 1_000, 1_000)
    const file = await calls.handleOf('d/b')
    const fill = async (): Promise<void> => {
      for (let at = 0; at < 4 * 2 ** 20;) at += await calls.write(file, 'x'.repeat(65_536), at)
    }
    await expect(fill()).rejects.toThrow('ENOSPC')
    fs.writeFileSync(pathOf('of-root'), Buffer.alloc(1_000_000))
  })

  it('overlayfs: a handle lasts through the first write, a rename and a restart', async ({ skip }) => {
    if (!mount(scratch, '-t', 'tmpfs', 'layers')) skip('no tmpfs')
    for (const name of ['lower/d', 'upper', 'work']) fs.mkdirSync(join(scratch, name), { recursive: true })
    fs.writeFileSync(join(scratch, 'lower/d/a'), 'lower')
    const layers = `lowerdir=${scratch}/lower,upperdir=${scratch}/upper,workdir=${scratch}/work`
    if (!mount(site.directory, '-t', 'overlay', '-o', layers, 'overlay')) skip('no overlayfs')
    const first = await serve()
    const [dir, file] = [await first.handleOf('d'), await first.handleOf('d/a')]
    await first.write(file, 'upp')
    expect(await first.read(file)).toBe('upper')
    fs.renameSync(pathOf('d/a'), pathOf('d/b'))
    const calls = await serve()
    expect(await calls.read(file)).toBe('upper')
    expect(await new PathCalls(calls.nfs, dir).handleOf('b')).toEqual(file)
  })

  it('file systems that are mounted inside the export have handles of their own', async ({ skip }) => {
    for (const name of ['one', 'two']) {
      fs.mkdirSync(pathOf(name))
      if (!mount(pathOf(name), '-t', 'tmpfs', name)) skip('no tmpfs')
      fs.writeFileSync(pathOf(`${name}/a`), name)
    }
    const first = await serve()
    const [one, two] = [await first.handleOf('one/a'), await first.handleOf('two/a')]
    const calls = await serve()
    expect([await calls.read(one), await calls.read(two)]).toEqual(['one', 'two'])
    expect(await calls.handleOf('one/../two/a')).toEqual(two)
    expect(await calls.handleOf('one/..')).toEqual(await calls.handleOf('.'))
  })

  it.runIf(fs.existsSync(MAIN))(
    titleWithSkipReason(
      'without root it says what differs, and all files are its own',
      fs.existsSync(MAIN) ? '' : 'dist is not built',
    ),
    async () => {
      fs.chownSync(site.directory, 1_001, 1_001)
      const server = spawn(
        process.execPath,
        [join(import.meta.dirname, 'without-root.mjs'), site.directory],
        {
          stdio: ['ignore', 'pipe', 'inherit'],
        },
      )
      const host = kernelHost()
      onTestFinished(() => host.close())
      try {
        const [line] = await once(createInterface(server.stdout), 'line')
        const { port, events } = JSON.parse(line)
        expect(events).toEqual(['nfs.one-user', 'nfs.no-kernel-handles'])
        const files = await Files.connect(host, `nfs://127.0.0.1:${port}/data`, { uid: 1_000, gid: 1_000 })
        await files.mkdir('d', 0o777)
        await files.write('d/a', 'text', 0o444)
        expect(Buffer.from(await files.read('d/a')).toString()).toBe('text')
        files.close()
        expect(fs.statSync(pathOf('d/a'))).toMatchObject({ uid: 1_001, mode: 0o100444 })
        expect(fs.statSync(pathOf('d')).mode).toBe(0o40777)
      } finally {
        server.kill('SIGKILL')
        await once(server, 'exit')
      }
    },
  )
})

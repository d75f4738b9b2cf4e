/** The option `workTime`, and the data that a power-off loses. */
import { pbkdf2, randomBytes } from 'node:crypto'
import dns from 'node:dns/promises'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { describe, expect, it, onTestFinished } from 'vitest'
import { type Sim, type SimHost, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'

const IDLE = join(import.meta.dirname, 'idle-host.mjs')
const COUNTER = join(import.meta.dirname, 'programs/counter.mjs')

const onHost = <T>(options: SimulateOptions, body: (host: SimHost, sim: Sim) => Promise<T>): Promise<T[]> =>
  simulate({ record: false, ...options }, async sim => body(await sim.host('a', IDLE), sim)).then(results =>
    results.map(({ value }) => value),
  )

/** A seed in which chance decides what a power-off loses. In the first, it loses all that it can. */
const BY_CHANCE = { seeds: [2] }

describe('workTime', () => {
  it('ends two writes either way', () =>
    onHost({ workTime: '5ms' }, async host => {
      const file = join(host.folder, 'f')
      const ends = new Set<string>()
      for (let i = 0; i < 20; i++) {
        await host.run(() => Promise.all(['1', '2'].map(text => fs.promises.writeFile(file, text))))
        ends.add(fs.readFileSync(file, 'utf8'))
      }
      expect([...ends].sort()).toEqual(['1', '2'])
    }))

  it("gives each kind of a host's work a time within the bound, and the test's body none", () =>
    onHost({ workTime: '5ms' }, async (host, sim) => {
      const kinds = [
        () => fs.promises.stat('.'),
        () => promisify(gzip)('text'),
        () => promisify(pbkdf2)('a', 'b', 1, 8, 'sha256'),
        () => promisify(randomBytes)(8),
        () => dns.lookup('a'),
        () => dns.resolve4('a'),
      ]
      for (const work of kinds) {
        const start = sim.now
        await host.run<unknown>(work)
        expect(sim.now - start, `${work}`).toBeGreaterThan(0)
        expect(sim.now - start, `${work}`).toBeLessThanOrEqual(`${work}`.includes('gzip') ? 10 : 5)
      }
      const start = sim.now
      await fs.promises.writeFile(join(host.folder, 'f'), 'text')
      expect(sim.now).toBe(start)
    }))

  it('lets a crash fall inside each form of write', () =>
    onHost({ workTime: '5ms' }, async (host, sim) => {
      const file = join(host.folder, 'f')
      const text = fs.readFileSync(COUNTER, 'utf8')
      const forms: (() => Promise<unknown>)[] = [
        () => fs.promises.writeFile(file, text),
        () => promisify(fs.writeFile)(file, text),
        () => fs.promises.appendFile(file, text),
        () => promisify(fs.appendFile)(file, text),
        () => pipeline([text], fs.createWriteStream(file)),
        () => fs.promises.copyFile(COUNTER, file),
      ]
      for (const write of forms) {
        fs.rmSync(file, { force: true })
        await host.run(() => void write())
        while (!fs.existsSync(file) && write !== forms.at(-1)) await sim.sleep(0.02)
        await host.restart()
        await sim.sleep('1s')
        expect(fs.statSync(file).size, `${write}`).toBeLessThan(text.length)
      }
    }))

  it('refuses a bad value', () =>
    expect(simulate({ workTime: '2min' }, () => {})).rejects.toThrow('workTime: must be at most 1min'))
})

describe('a power-off', () => {
  const OLD = 'old text'
  const NEW = 'the new text'
  /** Number of folders in which a change is made. Each has its own luck. */
  const COPIES = 10
  type Change = (at: (name: string) => string) => unknown

  function syncPath(path: string): void {
    const fd = fs.openSync(path, 'r')
    fs.fsyncSync(fd)
    fs.closeSync(fd)
  }

  function treeOf(folder: string): string {
    const describeName = (name: string): string => {
      const path = join(folder, name)
      const stats = fs.lstatSync(path)
      if (stats.isSymbolicLink()) return `${name}>${fs.readlinkSync(path)}`
      return stats.isFile() ? `${name}=${fs.readFileSync(path, 'latin1')}` : `${name}(${treeOf(path)})`
    }
    return fs.readdirSync(folder).sort().map(describeName).join()
  }

  const START = `d(g=${OLD}),f=${OLD}`

  /** Makes each change in folders that hold `START`. @returns their trees before and after a crash and a power-off */
  async function outcomes(changes: Record<string, Change>, copies: number, inBody?: Change) {
    const [all] = await onHost(BY_CHANCE, async (host, sim) => {
      const folders = Object.keys(changes).map(name =>
        Array.from({ length: copies }, (_, i) => join(host.folder, `${name} ${i}`)),
      )
      await sim.outside(() => {
        for (const folder of folders.flat()) {
          fs.mkdirSync(join(folder, 'd'), { recursive: true })
          for (const name of ['f', 'd/g']) fs.writeFileSync(join(folder, name), OLD)
        }
      })
      for (const [i, change] of Object.values(changes).entries())
        for (const folder of folders[i]!) {
          await host.run(() => change(name => join(folder, name)))
          await inBody?.(name => join(folder, name))
        }
      const before = folders.map(([first]) => treeOf(first!))
      await host.crash()
      expect(folders.map(([first]) => treeOf(first!))).toEqual(before)
      await host.powerOff()
      const after = await sim.outside(() => folders.map(each => [...new Set(each.map(treeOf))].sort()))
      return Object.keys(changes).map((name, i) => ({ name, before: before[i]!, after: after[i]! }))
    })
    return all!
  }

  async function withHandle(
    path: string,
    flags: string | number,
    work: (file: fs.promises.FileHandle) => unknown,
  ) {
    const file = await fs.promises.open(path, flags)
    await work(file)
    await file.close()
  }

  it('loses or tears each form of write', async () => {
    const changes: Record<string, Change> = {
      writeFileSync: at => fs.writeFileSync(at('f'), NEW),
      'bytes as the path': at => fs.writeFileSync(new TextEncoder().encode(at('f')) as Buffer, NEW),
      appendFileSync: at => fs.appendFileSync(at('f'), NEW),
      writeFile: at => promisify(fs.writeFile)(at('f'), NEW),
      appendFile: at => fs.promises.appendFile(at('f'), NEW),
      truncate: at => fs.promises.truncate(at('f'), 2),
      stream: at => pipeline([NEW], fs.createWriteStream(at('f'))),
      writev: at => withHandle(at('f'), 'r+', file => file.writev([Buffer.from('a'), Buffer.from('b')], 3)),
      'a write after a read': at =>
        withHandle(at('f'), 'r+', file => file.read(Buffer.alloc(2), 0, 2).then(() => file.write('€'))),
      'a write after the sync': at =>
        withHandle(at('f'), 'a', file => file.sync().then(() => file.write(NEW))),
      copyFile: at => fs.promises.copyFile(IDLE, at('f')),
    }
    for (const { name, before, after } of await outcomes(changes, COPIES)) {
      expect(before, name).not.toBe(START)
      expect(after.length, name).toBeGreaterThan(1)
      for (const tree of after) expect(tree, name).toContain(`d(g=${OLD}),f=`)
    }
  })

  it('can shorten a file in each form of a rewrite of equal length', async () => {
    const SAME = 'new text'
    const changes: Record<string, Change> = {
      writeFileSync: at => fs.writeFileSync(at('f'), SAME),
      'bytes, by a promise': at => fs.promises.writeFile(at('f'), Buffer.from(SAME)),
      stream: at => pipeline(['new ', 'text'], fs.createWriteStream(at('f'))),
      writev: at => withHandle(at('f'), 'w', file => file.writev([Buffer.from('new '), Buffer.from('text')])),
      'ftruncate down and up': at =>
        withHandle(at('f'), 'r+', file => file.truncate(2).then(() => file.truncate(OLD.length))),
      'copyFile of the same content': at => fs.promises.copyFile(at('d/g'), at('f')),
      'cpSync of the same content': at => fs.cpSync(at('d/g'), at('f')),
      'a file that is renamed afterwards': at => {
        fs.writeFileSync(at('d/g'), SAME)
        fs.renameSync(at('d/g'), at('f'))
        syncPath(at('.'))
      },
    }
    for (const { name, after } of await outcomes(changes, COPIES)) {
      // Some versions of cpSync remove the file first.
      const sizes = after.map(tree => tree.split('f=')[1]?.length ?? 0)
      expect(Math.min(...sizes), name).toBeLessThan(OLD.length)
      expect(Math.max(...sizes), name).toBeLessThanOrEqual(OLD.length)
    }
  })

  it('treats the names of a file as one after an earlier power-off, and says what was lost', () =>
    onHost(BY_CHANCE, async host => {
      const [a, b] = [join(host.folder, 'a'), join(host.folder, 'b')]
      fs.writeFileSync(a, OLD)
      fs.linkSync(a, b)
      const sizes = new Set<number>()
      for (let i = 0; i < COPIES * 2; i++) {
        const isSynced = i % 2 === 0
        await host.run(() => {
          fs.writeFileSync(a, isSynced ? OLD : NEW)
          if (isSynced) syncPath(b)
        })
        const lines = host.log.length
        await host.powerOff()
        await host.restart()
        const text = fs.readFileSync(a, 'latin1')
        expect(fs.statSync(b).ino).toBe(fs.statSync(a).ino)
        if (isSynced) expect(text).toBe(OLD)
        const loss = `lost writes${text.length === NEW.length ? '' : ` (${text.length} bytes, was ${NEW.length})`}`
        expect(host.log.slice(lines)).toEqual(
          isSynced || text === NEW ? [] : [`putnext: after the power-off, a ${loss}; b ${loss}`],
        )
        sizes.add(text.length)
      }
      expect(sizes.size).toBeGreaterThan(2)
    }))

  it('keeps or undoes each change of a name as a whole', async () => {
    const changes: Record<string, Change> = {
      create: at => fs.writeFileSync(at('n'), NEW, { flush: true }),
      rename: at => fs.promises.rename(at('f'), at('d/g')),
      'rename a folder': at => fs.renameSync(at('d'), at('e')),
      unlink: at => promisify(fs.unlink)(at('f')),
      link: at => fs.linkSync(at('f'), at('n')),
      symlink: at => fs.symlinkSync('f', at('n')),
      mkdir: at => fs.promises.mkdir(at('n')),
    }
    for (const { name, before, after } of await outcomes(changes, COPIES))
      expect(after, name).toEqual([START, before].sort())
  })

  it('undoes a part of the work on a tree', async () => {
    const [rmSync, rm, ...copies] = await outcomes(
      {
        rmSync: at => fs.rmSync(at('d'), { recursive: true }),
        rm: at => fs.promises.rm(at('d'), { recursive: true }),
        cpSync: at => fs.cpSync(at('d'), at('e'), { recursive: true }),
        cp: at => fs.promises.cp(at('d'), at('e'), { recursive: true }),
      },
      COPIES * 2,
    )
    for (const { after } of [rmSync!, rm!]) expect(after).toEqual([`d(),f=${OLD}`, START, `f=${OLD}`])
    for (const { after } of copies)
      expect(after).toEqual(expect.arrayContaining([START, `d(g=${OLD}),e(),f=${OLD}`]))
  })

  it('keeps all that was synced', async () => {
    const changes: Record<string, Change> = {
      flush: at => promisify(fs.writeFile)(at('f'), NEW, { flush: true }),
      stream: at => pipeline([NEW], fs.createWriteStream(at('f'), { flush: true })),
      datasync: at => withHandle(at('f'), 'w', file => file.write(NEW).then(() => file.datasync())),
      'a copy to itself': at => fs.copyFileSync(at('f'), at('f')),
      as: at => fs.appendFileSync(at('f'), NEW, { flag: 'as' }),
      'rs+': at => withHandle(at('f'), 'rs+', file => file.write(NEW, 2)),
      O_DSYNC: at =>
        withHandle(at('f'), fs.constants.O_WRONLY | fs.constants.O_DSYNC, file => file.write(NEW)),
      'through another name': at => {
        fs.linkSync(at('f'), at('n'))
        fs.writeFileSync(at('f'), NEW)
        syncPath(at('n'))
        syncPath(at('.'))
      },
      'a move between folders': at => {
        fs.writeFileSync(at('n'), NEW, { flush: true })
        fs.renameSync(at('n'), at('d/n'))
        syncPath(at('d'))
        syncPath(at('.'))
      },
      'a move into a folder that is removed': at => {
        fs.renameSync(at('f'), at('d/f'))
        fs.rmSync(at('d'), { recursive: true })
        syncPath(at('.'))
      },
      'a name that is used again': at => {
        fs.renameSync(at('f'), at('d/f'))
        fs.writeFileSync(at('f'), NEW, { flush: true })
        syncPath(at('.'))
        syncPath(at('d'))
      },
    }
    for (const { name, before, after } of await outcomes(changes, COPIES / 2))
      expect(after, name).toEqual([before])
  })

  it("keeps the writes of the test's body, even of the same text", async () => {
    const write: Change = at => {
      fs.mkdirSync(at('n'), { recursive: true })
      fs.writeFileSync(at('n/f'), NEW)
    }
    const [one] = await outcomes({ write }, COPIES, write)
    expect(one!.after).toEqual([one!.before])
  })

  it('keeps writes that it cannot see, and the folders that hold them', () =>
    onHost({}, async (host, sim) => {
      const folders = Array.from({ length: COPIES }, (_, i) => join(host.folder, `${i}`))
      for (const folder of folders) {
        await host.run(() => {
          fs.mkdirSync(join(folder, 'n'), { recursive: true })
          for (const name of ['changed', 'replaced']) fs.writeFileSync(join(folder, name), OLD)
          fs.unlinkSync(join(folder, 'replaced'))
        })
        await sim.outside(() => {
          for (const name of ['changed', 'replaced', 'n/made'])
            fs.writeFileSync(join(folder, name), 'unseen!!')
        })
      }
      const before = treeOf(host.folder)
      await host.powerOff()
      expect(treeOf(host.folder)).toBe(before)
    }))

  it('syncs all after 32 MiB of changes, and refuses more than 128 MiB of files', async () => {
    const work = onHost({}, async host => {
      const small = Array.from({ length: COPIES }, (_, i) => join(host.folder, `${i}`))
      const large = join(host.folder, 'large')
      await host.run(() => {
        for (const file of small) fs.writeFileSync(file, NEW)
        const [fd, bytes] = [fs.openSync(large, 'w'), Buffer.alloc(2 ** 18)]
        for (let i = 0; i < 128; i++) fs.writeSync(fd, bytes, 0, bytes.length, 0)
      })
      await host.powerOff()
      expect(small.map(file => fs.readFileSync(file, 'utf8'))).toEqual(small.map(() => NEW))
      await host.restart()
      await host.run(() => fs.truncateSync(small[0]!, 129 * 2 ** 20))
      await host.powerOff()
    })
    await expect(work).rejects.toThrow(/host a: a power-off cannot .* files of more than 128 MiB/)
  })

  it("fails for a write outside the host's folder, unless that is allowed", async () => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'putnext-outside-'))
    onTestFinished(() => fs.rmSync(folder, { recursive: true }))
    const write =
      (path: string, end: 'crash' | 'powerOff' = 'powerOff') =>
      async (host: SimHost) => {
        await host.run(() => fs.promises.writeFile(path, NEW))
        await host[end]()
      }
    await expect(onHost({}, write(join(folder, 'f')))).rejects.toThrow(
      `it has changed ${folder}/f, which is outside its folder`,
    )
    await onHost({}, write('/dev/null'))
    await onHost({}, write(join(folder, 'f'), 'crash'))
    await onHost({ expect: ['untracked'] }, write(join(folder, 'f')))
  })
})

import {
  appendFileSync,
  closeSync,
  cpSync,
  existsSync,
  ftruncateSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FileSite, NOTHING_SET } from '../../../../test/support/nfs/file-site.ts'
import { until } from '../../../../test/support/until.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { ManualClock, seconds } from '../../../stack/base/time.ts'
import { CheckedRuntime } from '../../../stack/checks/runtime.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Nfsstat3 as S } from './protocol/nfs3-types.ts'
import { Snapshots } from './snapshots.ts'

const HOUR = 3_600_000

describe('nfs/snapshots', () => {
  let directory: string
  let nowMs: number
  let snapshots: Snapshots
  let troubles: string[]
  let runtime: Runtime
  let clock: ManualClock
  const make = (admit = (): void => {}): Snapshots =>
    new Snapshots(runtime, { name: 'data', directory }, { every: HOUR, keep: 2 }, admit)
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-snapshots-'))
    nowMs = Date.parse('2030-01-31T12:00:00Z')
    clock = new ManualClock()
    const parts = { arena: new Arena({ sizeBytes: 2 ** 20 }), clock, random: new Prng(1) }
    runtime = new CheckedRuntime({
      ...parts,
      wallMs: () => nowMs,
      onEvent: ({ name, text }) => troubles.push(`${name}: ${text}`),
    })
    troubles = []
    snapshots = make()
  })
  afterEach(async () => {
    await snapshots.close()
    rmSync(directory, { recursive: true })
  })
  const path = (...names: string[]): string => join(directory, ...names)

  it('each has the files as they were, and the oldest go', async () => {
    mkdirSync(path('d'))
    writeFileSync(path('d/a'), 'one', { mode: 0o640 })
    symlinkSync('d/a', path('s'))
    const first = (await snapshots.take())!
    expect(first).toBe('2030-01-31T12-00-00Z')
    appendFileSync(path('d/a'), ' two')
    nowMs += HOUR
    const second = (await snapshots.take())!
    const texts = [first, second].map(name => readFileSync(path('.snapshots', name, 's'), 'utf8'))
    expect(texts).toEqual(['one', 'one two'])
    expect(statSync(path('.snapshots', first, 'd/a')).mode & 0o777).toBe(0o640)
    nowMs += HOUR
    await snapshots.take()
    expect(readdirSync(path('.snapshots'))).toEqual([second, '2030-01-31T14-00-00Z'])
  })

  it('what has not changed since the one before takes no more room', async () => {
    writeFileSync(path('a'), 'same')
    const beforeUnixTime = '-315619199.25'
    utimesSync(path('a'), beforeUnixTime, beforeUnixTime)
    const names = [await snapshots.take()]
    nowMs += HOUR
    names.push(await snapshots.take())
    const [one, two] = names.map(name => statSync(path('.snapshots', name!, 'a')).ino)
    expect(one).toBe(two)
    expect(statSync(path('.snapshots', names[0]!, 'a')).mtimeMs).toBe(-315_619_199_250)
    expect(statSync(path('a')).ino).not.toBe(one)
  })

  it('holes of a file stay holes', async () => {
    const size = 5 * 2 ** 20 + 100
    const texts = { middle: 2 ** 21 - 3, last: size - 6, none: null }
    for (const [name, at] of Object.entries(texts)) {
      const file = openSync(path(name), 'w')
      ftruncateSync(file, size)
      if (at !== null) writeSync(file, 'middle', at)
      closeSync(file)
    }
    const copies = path('.snapshots', (await snapshots.take())!)
    for (const name of Object.keys(texts)) {
      expect(readFileSync(join(copies, name)).equals(readFileSync(path(name)))).toBe(true)
      expect(statSync(join(copies, name)).blocks * 512).toBeLessThan(2 ** 16)
    }
  })

  it('those that are due while one is in the making are left out, with one warning', async () => {
    for (let i = 0; i < 20; i++) writeFileSync(path(`f${i}`), 'x')
    const pass = (): void => {
      nowMs += HOUR
      runtime.timers.expire(clock.advance(seconds(3_600)))
    }
    const count = async (): Promise<number> => (await snapshots.names()).length
    await snapshots.start()
    for (let i = 0; i < 4; i++) pass()
    await until(async () => (await count()) === 1)
    await snapshots.take()
    expect([await count(), troubles]).toEqual([
      1,
      [expect.stringContaining('snapshots of data are left out')],
    ])
    pass()
    await until(async () => (await count()) === 2)
  })

  it('those from a clock that was ahead go first, and nothing is measured by them', async () => {
    writeFileSync(path('a'), 'one')
    utimesSync(path('a'), 1, 1)
    nowMs += 1_000 * HOUR
    const ahead = [await snapshots.take()]
    nowMs += HOUR
    ahead.push(await snapshots.take())
    nowMs -= 1_001 * HOUR
    writeFileSync(path('a'), 'two')
    utimesSync(path('a'), 1, 1)
    const right = [(await snapshots.take())!]
    expect(readFileSync(path('.snapshots', right[0]!, 'a'), 'utf8')).toBe('two')
    expect(troubles).toEqual([expect.stringContaining(`still to come, and goes first: ${ahead[0]}`)])
    nowMs += HOUR
    right.push((await snapshots.take())!)
    expect(readdirSync(path('.snapshots'))).toEqual(right)
  })

  it('what was left in the middle is no snapshot, and goes with the next one', async () => {
    mkdirSync(path('.snapshots/.draft-x/y'), { recursive: true })
    expect(await snapshots.names()).toEqual([])
    await snapshots.take()
    expect(readdirSync(path('.snapshots'))).toEqual(['2030-01-31T12-00-00Z'])
  })

  describe('of several servers', () => {
    const FILES = 50
    const whole = (name: string): number => readdirSync(path('.snapshots', name)).length
    const drafts = (): string[] => readdirSync(path('.snapshots')).filter(name => name.startsWith('.'))
    beforeEach(() => {
      for (let i = 0; i < FILES; i++) writeFileSync(path(`f${i}`), 'x')
    })
    const begun = () => until(() => existsSync(path('.snapshots')) && drafts().some(name => whole(name) > 5))

    it('one that ends, or whose turn is over, touches nothing', async () => {
      const taken = snapshots.take()
      await begun()
      const ending = make()
      const late = ending.take()
      await ending.close()
      const over = make(() => {
        throw new Error('another one serves')
      })
      expect([await late, await over.take()]).toEqual([null, null])
      expect(whole((await taken)!)).toBe(FILES)
      expect(troubles).toEqual([])
    })

    it('one whose turn ends in the middle leaves its draft to the next one, which removes it', async () => {
      let isOver = false
      const first = make(() => {
        if (isOver) throw new Error('another one serves')
      })
      const taken = first.take()
      await begun()
      isOver = true
      expect(await taken).toBe(null)
      expect(drafts()).toHaveLength(1)
      const name = (await snapshots.take())!
      expect([drafts(), whole(name), troubles]).toEqual([[], FILES, []])
    })

    it('two that do not know of each other make one whole snapshot', async () => {
      const taken = snapshots.take()
      await begun()
      // This one takes the draft for a left one.
      const other = (await make().take())!
      expect(await taken).toBe(null)
      expect(troubles).toEqual([expect.stringContaining('no snapshot of data: ENOENT')])
      expect([readdirSync(path('.snapshots')), whole(other)]).toEqual([[other], FILES])
    })
  })

  it('what goes from the export while it is copied is left out; what goes from the copy is an error', async () => {
    mkdirSync(path('d'))
    for (let i = 0; i < 50; i++) writeFileSync(path(`d/${i}`), 'x')
    const begun = async (): Promise<string> => {
      let copy = ''
      await until(() => {
        const [draft] = existsSync(path('.snapshots'))
          ? readdirSync(path('.snapshots')).filter(name => name.startsWith('.'))
          : []
        copy = path('.snapshots', draft ?? '-', 'd')
        return existsSync(copy) && readdirSync(copy).length > 2
      })
      return copy
    }
    const broken = snapshots.take()
    renameSync(await begun(), path('.snapshots/elsewhere'))
    expect(await broken).toBe(null)
    expect(troubles.splice(0)).toEqual([expect.stringContaining('no snapshot of data: ENOENT')])
    const taken = snapshots.take()
    await begun()
    for (let i = 0; i < 50; i += 2) rmSync(path(`d/${i}`))
    const names = readdirSync(path('.snapshots', (await taken)!, 'd'))
    expect(names.filter(name => Number(name) % 2 === 1)).toHaveLength(25)
    expect(names.length).toBeLessThan(50)
    expect(troubles).toEqual([])
  })

  it('one that cannot be made takes no room; what the server keeps for itself is in none', async () => {
    writeFileSync(path('.putnext-nfs-key.clients'), '')
    // There is no room for the longer path of a copy.
    let long = directory
    while (long.length < 3_900) long = join(long, 'x'.repeat(150))
    long = join(long, 'x'.repeat(4_080 - long.length))
    mkdirSync(long, { recursive: true })
    expect(await snapshots.take()).toBe(null)
    expect(troubles).toHaveLength(1)
    expect(readdirSync(path('.snapshots'))).toEqual([])
    rmSync(path('x'.repeat(150)), { recursive: true })
    expect(readdirSync(path('.snapshots', (await snapshots.take())!))).toEqual([])
  })
})

describe('nfs/snapshots of a server', () => {
  it('clients read them and cannot change them; a lost file is copied back', async () => {
    const site = new FileSite({ snapshots: { every: '1h', keep: 3 } })
    writeFileSync(join(site.directory, 'report'), 'much work')
    await site.start()
    const client = await site.client()
    const snapshots = join(site.directory, '.snapshots')
    await until(() => {
      try {
        return readdirSync(snapshots).some(name => !name.startsWith('.'))
      } catch {
        return false
      }
    }, 'the first snapshot')
    const [name] = readdirSync(snapshots)
    const dir = await site.root(client, `/data/.snapshots/${name}`)
    const all = { dir: await site.root(client), cookie: 0n, cookieverf: new Uint8Array(8), count: 4_096 }
    const listed = await client.nfs.readdir(all)
    if (listed.status !== S.NFS3_OK) throw new Error(`${listed.status}`)
    expect(listed.resok.reply.entries.map(entry => entry.name)).toEqual(['.', '..', 'report'])
    await client.nfs.remove({ object: { dir: await site.root(client), name: 'report' } })
    expect((await client.nfs.remove({ object: { dir, name: 'report' } })).status).toBe(S.NFS3ERR_ROFS)
    const how = { mode: 0, objAttributes: NOTHING_SET } as const
    expect((await client.nfs.create({ where: { dir, name: 'new' }, how })).status).toBe(S.NFS3ERR_ROFS)
    const file = await client.nfs.lookup({ what: { dir, name: 'report' } })
    if (file.status !== S.NFS3_OK) throw new Error(`${file.status}`)
    const answer = await client.nfs.read({ file: file.resok.object, offset: 0, count: 100 })
    if (answer.status !== S.NFS3_OK) throw new Error(`${answer.status}`)
    expect(Buffer.from(answer.resok.data.toBytes()).toString()).toBe('much work')
    answer.resok.data.free()
    cpSync(join(snapshots, name!, 'report'), join(site.directory, 'report'))
    expect(readFileSync(join(site.directory, 'report'), 'utf8')).toBe('much work')
    await site.end()
  })
})

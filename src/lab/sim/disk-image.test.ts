// @module-tag long
import { describe, expect, it } from 'vitest'
import { Prng } from '../../stack/base/prng.ts'
import { Inode } from './disk-image.ts'

const write = (file: Inode, text: string, position = file.size): void =>
  file.write(Buffer.from(text, 'latin1'), position)
const sync = (file: Inode, from?: number, to?: number): void => file.persist(file.beginSync(from, to))

function textOf(file: Inode): string {
  const bytes = Buffer.alloc(file.size)
  file.read(bytes, 0)
  return bytes.toString('latin1')
}

function rewrite(file: Inode, text: string): void {
  file.resize(0)
  write(file, text)
}

/** @returns for each seed, what a power loss leaves of a file that held `synced` before `change` */
function outcomes(synced: string, change: (file: Inode) => void, seeds = 1_000): string[] {
  return Array.from({ length: seeds }, (_, seed) => {
    const file = new Inode()
    write(file, synced)
    sync(file)
    change(file)
    file.losePower(new Prng(seed + 1))
    return textOf(file)
  })
}

const sizesOf = (texts: string[]): number[] =>
  [...new Set(texts.map(text => text.length))].sort((a, b) => a - b)

describe('sim/platter: the sizes that a power loss leaves', () => {
  const cases: [name: string, change: (file: Inode) => void, sizes: number[]][] = [
    ['a rewrite of equal length', file => rewrite(file, 'wxyz'), [0, 1, 2, 3, 4]],
    ['a write inside the file', file => write(file, 'xy', 1), [4]],
    ['a write across the end', file => write(file, 'wxyz', 2), [4, 5, 6]],
    ['short appends', file => ['ef', 'gh'].map(text => write(file, text)), [4, 5, 6, 7, 8]],
    ['a write after a hole', file => write(file, 'xy', 2_000), [4, 2_001, 2_002]],
    ['an empty write', file => write(file, '', 9), [4]],
    ['truncations down and up', file => [2, 900, 7].map(size => file.resize(size)), [2, 4, 7, 900]],
    [
      'a durable append after others',
      file => {
        write(file, 'efg')
        write(file, 'h')
        sync(file, 7, 8)
      },
      [8],
    ],
    [
      'a durable write before the end of appends',
      file => {
        write(file, 'efgh')
        write(file, 'x', 5)
        sync(file, 5, 6)
      },
      [6, 7, 8],
    ],
    [
      'an append during a sync',
      file => {
        rewrite(file, 'xy')
        const request = file.beginSync()
        write(file, 'z')
        file.persist(request)
      },
      [2, 3],
    ],
    [
      'a sync that another overtakes',
      file => {
        write(file, 'e')
        const request = file.beginSync()
        write(file, 'f')
        sync(file)
        file.persist(request)
      },
      [6],
    ],
  ]
  it.each(cases)('%s', (_, change, sizes) => expect(sizesOf(outcomes('abcd', change, 300))).toEqual(sizes))

  it('ends a log anywhere, also after more appends than it remembers', () => {
    const append = (file: Inode): void => {
      for (let i = 0; i < 4_000; i++) write(file, 'ab')
    }
    const quarters = sizesOf(outcomes('', append, 40)).flatMap(size =>
      size % 8_000 ? [Math.floor(size / 2_000)] : [],
    )
    expect([...new Set(quarters)]).toEqual([0, 1, 2, 3])
  })
})

describe('sim/platter: the contents that a power loss leaves', () => {
  it('leaves each version of a rewritten file, a part of one, a mixture, or zeros', () => {
    const left = outcomes('aaa', file => ['bbbb', 'ccc'].map(text => rewrite(file, text)))
    expect(left).toEqual(expect.arrayContaining(['aaa', 'bbbb', 'ccc', '', 'bb', 'c', 'caa', '\0\0\0']))
  })

  it('often leaves a long log intact up to the middle of a record', () => {
    const record = `${'x'.repeat(999)}\n`
    const left = outcomes('', file => Array.from({ length: 10 }, () => write(file, record)), 200)
    const short = left.filter(text => text.length % 1_000 > 0 && record.repeat(10).startsWith(text))
    expect(short.length).toBeGreaterThan(40)
  })

  it('leaves in each byte a value that it had since its last sync, over several power losses', () => {
    for (let seed = 1; seed <= 100; seed++) {
      const random = new Prng(seed)
      const file = new Inode()
      /** For each position, the values that it may have. Undefined stands for a position beyond the end. */
      const allowed = Array.from({ length: 2_000 }, () => new Set<string | undefined>([undefined]))
      const note = (from = 0, to = 0): void => {
        const text = textOf(file)
        for (const [at, values] of allowed.entries()) {
          if (at >= from && at < to) values.clear()
          values.add(text[at])
        }
      }
      for (let step = 0; step < 20; step++) {
        const [action, position, length] = [random.below(8), random.below(1_400), 1 + random.below(600)]
        if (action === 0) file.resize(position)
        else if (action === 1) sync(file)
        else if (action === 2) {
          file.losePower(random)
          const text = textOf(file)
          const isWrong = (values: Set<unknown>, at: number): boolean =>
            !values.has(text[at]) && !(text[at] === '\0' && values.has(undefined))
          expect(allowed.findIndex(isWrong), `seed ${seed}, step ${step}`).toBe(-1)
        } else write(file, String.fromCharCode(65 + step).repeat(length), position)
        if (action === 3) {
          sync(file, position, position + length)
          note(position, position + length)
        } else note(0, action === 1 || action === 2 ? allowed.length : 0)
      }
    }
  })
})

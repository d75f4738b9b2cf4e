import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { OutputFiles, type OutputLimits } from './output-files.ts'

const NEVER_MS = 3_600_000

describe('host/file/output-files', () => {
  let directory: string
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-output-'))
  })
  afterEach(() => rmSync(directory, { recursive: true }))

  /** Two files of four bytes. */
  const files = (limits: Partial<OutputLimits> = {}): OutputFiles =>
    new OutputFiles(join(directory, 'out'), {
      ...{ segmentBytes: 4, segments: 2, readerMs: NEVER_MS, isFollowed: false },
      ...limits,
    })
  const kept = (): (readonly [string, string])[] =>
    readdirSync(directory)
      .sort()
      .map(name => [name, readFileSync(join(directory, name), 'utf8')])

  async function* parts(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
    for (const text of texts) yield Buffer.from(text)
  }

  it('keeps the latest files, each of one size', async () => {
    await files().storeAll(parts('abcdef', 'g', 'hijklm', 'no'))
    expect(kept()).toEqual([
      ['out.2', 'ijkl'],
      ['out.3', 'mno'],
    ])
  })

  it('a full disk stops no program: the rest is read and lost', async () => {
    symlinkSync('/dev/full', join(directory, 'out.0'))
    const full = files()
    let read = 0
    const output = async function* () {
      for (; read < 5; read++) yield Buffer.from('more')
    }
    await full.storeAll(output())
    expect([read, full.errorCode]).toEqual([5, 'ENOSPC'])
  })

  it('nothing goes that one of two readers has not read yet', async () => {
    const followed = files({ isFollowed: true })
    const done = followed.storeAll(parts('abcdefghijklmnopqrst'))
    const isThere = (name: string) => () => kept().some(([one]) => one === name)
    await until(isThere('out.2'))
    followed.asked(1, 0)
    followed.asked(2, 12)
    expect(kept().map(([name]) => name)).toEqual(['out.0', 'out.1', 'out.2'])
    followed.asked(1, 4)
    await until(isThere('out.3'))
    expect(kept()[0]).toEqual(['out.1', 'efgh'])
    followed.asked(1, 12)
    await done
    expect(kept().map(([, text]) => text)).toEqual(['mnop', 'qrst'])
  })

  it('a reader that has gone stops no program', async () => {
    const followed = files({ readerMs: 1 })
    followed.asked(1, 0)
    await followed.storeAll(parts('abcdefghijklmnopqrst'))
    expect(kept().map(([, text]) => text)).toEqual(['mnop', 'qrst'])
  })

  it('what is left when the program has ended is kept for its readers, and waits for nobody', async () => {
    const followed = files({ isFollowed: true })
    followed.end()
    await followed.storeAll(parts('abcdefghijklm'))
    expect(kept().map(([, text]) => text)).toEqual(['abcd', 'efgh', 'ijkl', 'm'])
  })
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import type { Topology } from '../../topology/topology.ts'
import { parseLab } from '../lab-file.ts'
import { readEvent } from './events.ts'
import { planOf } from './workload-plan.ts'

const directory = mkdtempSync(join(tmpdir(), 'sizes-'))
afterAll(() => rmSync(directory, { recursive: true }))

function labWith(table: string | Buffer, file = 'web.txt'): Topology {
  writeFileSync(join(directory, 'web.txt'), table)
  const events = `[at 0s: flows a b sizes=${file} load=8mbit for=10s]`
  return parseLab('lab.yaml', `{version: 1, name: x, nodes: {a: , b: }, events: ${events}}`, { directory })
}

describe('a table of sizes', () => {
  const plain = '1000 0\n10000 0.5\n1000000 1\n'

  it.each([
    ['blanks', plain],
    ['tabs, exponents and comments', '# web\n\n1e3\t0 # none\n 1e+04\t.5\n1E6\t1.0'],
    ['percentages', '1000 0\n10000 50\n1000000 100\n'],
    [
      'a header, commas and quotes',
      'Web search,\n"bytes","cdf"\n"1000","0%"\n10000, 50%,\n1000000,100%\n,\n',
    ],
    ['semicolons and decimal commas', 'Größe;Anteil\r\n1000;0\r\n10000;0,5\r\n1000000;1\r\n'],
    ['a byte-order mark', `\uFEFF${plain}`],
    ['UTF-16', Buffer.from(`\uFEFF${plain.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ])('is read with %s', (_, table) => {
    const lab = labWith(table)
    const { sizes, gapUs } = planOf(lab.events![0]!, lab).schedule
    expect(sizes!.toString()).toBe('1000,0,10000,0.5,1000000,1')
    // The load is one byte in each µs.
    expect(gapUs).toBe(5_500 / 2 + 505_000 / 2)
  })

  it.each([
    ['', 'web.txt:1: the table is empty'],
    ['6 1 0\n13 1 1', 'web.txt:1: three columns'],
    ['6,1,0\n13,1,1', 'web.txt:1: three columns'],
    ['size_KB,cdf\n10,1', 'web.txt:1: the header says "KB"'],
    ['1.000;0,5\n2.000;1', 'web.txt:1: the point in the size may separate thousands'],
    ['10 0.5\nmany 1', 'web.txt:2: not a size and a share'],
    ['-10 1', 'web.txt:1: not a size and a share'],
    ['20 0.5\n10 1', 'web.txt:2: the sizes fall'],
    ['10 0.7\n20 0.3', 'web.txt:2: the shares fall'],
    ['10 0.3\n20 0.7\n\n', 'web.txt:2: the last share is 0.7'],
    ['10 0.5%\n20 1%', 'web.txt:2: the last share is 1'],
    ['1e13 1', 'web.txt:1: a flow has at most 1 TiB'],
    ['10 1\n'.repeat(4_097), 'web.txt:4097: a table has at most 4096 points'],
  ])('is refused at its line: %#', (table, message) => {
    expect(() => labWith(table)).toThrow(message)
  })

  it('must be a file, and only a lab file can name one', () => {
    expect(() => labWith(plain, 'other.txt')).toThrow(/^lab\.yaml:1:\d+: .*there is no file .*other\.txt/)
    expect(() => labWith(plain, '64KiB')).toThrow('for one size, write "size=64KiB"')
    const words = `flows a b sizes=${join(directory, 'web.txt')}`
    expect(() => readEvent('at 0s', words, labWith(plain))).toThrow('only a lab file can name a table')
  })
})

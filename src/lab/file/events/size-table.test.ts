// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab } from '../../../entry/lab.ts'
import { workloadLine } from '../../flows/lines.ts'
import { simulateLab } from '../../sim/lab.ts'
import type { Topology } from '../../topology/topology.ts'
import { readEvent } from './events.ts'
import { planWorkload } from './workload-plan.ts'

const directory = mkdtempSync(join(tmpdir(), 'sizes-'))
afterAll(() => rmSync(directory, { recursive: true }))

function labWith(table: string | Buffer, file = 'web.txt'): Topology {
  writeFileSync(join(directory, 'web.txt'), table)
  const events = `[at 0s: flows a b sizes=${file} load=8mbit for=10s]`
  return parseLab('lab.yaml', `{version: 1, name: x, nodes: {a: , b: }, events: ${events}}`, {
    directory,
  })
}

describe('a table of sizes', () => {
  const plain = '1000 0\n10000 0.5\n1000000 1\n'

  it.each<[string, string | Buffer]>([
    ['blanks', plain],
    ['tabs, exponents and comments', '# web\n\n1e3\t0 # none\n 1e+04\t.5\n1E6\t1.0'],
    ['percentages', '1000 0\n10000 50\n1000000 100\n'],
    [
      'a header, commas and quotes',
      'Web search,\n"bytes","cdf"\n"1000","0%"\n10000, 50%,\n1000000,100%\n,\n',
    ],
    ['semicolons and decimal commas', 'Größe;Anteil\r\n1000;0\r\n10000;0,5\r\n1000000;1\r\n'],
    ...['# KB  share', 'sizeKB,cdf', 'size_kb cdf', '// flow size [kB]\tCDF', '# Sizes are in kilobytes.']
      .concat('# KB F', '# CDF, sizes in KB', 'SizeInKBytes;p', '# unit: kB\nsize cdf', 'size cdf # in KB')
      .concat(
        '# KB, fraction of flows at or below this size',
        '# Flow sizes of web search in KB from a paper',
      )
      .map((header): [string, string] => [header, `${header}\n1 0\n10 0.5\n1000 1`]),
    ['megabytes', '"size (MB)","cdf (%)"\n0.001,0\n0.010,50\n1.000,100'],
    ['bits', '# kbit share\n8 0\n80 0.5\n8000 1'],
    ['units on the values', '1000B 0 %\n10 kB 50 %\n1MB 100 %'],
    ['a column of units', 'Flow size,CDF,Unit\n1000,0,B\n10,0.5,KB\n1,1,MB'],
    ['units between the columns', '\ufeffsize;unit;cdf\n1;KB;0%\n10;KB;50%\n1000;KB;100%'],
    ['units in a column without a name', 'size,,cdf\n1,kB,0\n10,kB,0.5\n1,MB,1'],
    ['units in the first column', 'unit,size (KB),cdf\nKB,1,0\nKB,10,0.5\nKB,1000,1'],
    ['columns in another order', '# cdf kB\n0 1\n0.5 10\n1 1000'],
    ['other columns', ',pdf,cdf_bytes,cdf,size,note\n0,0,0,0,1000\n1,.5,.1,.5,10000,a b\n2,.5,1,1,1e6,'],
    ['a column of labels', 'app,bytes,cdf\nweb,1000,0\nweb,10000,0.5\nweb,1000000,1'],
    ["Homa's mean", `255250.0\n${plain}`],
    ['three decimals', '1000.000 0.000\n10000.000 0.500\n1000000.000 1.000'],
    ...['CDF of web search, mean 1.6 MB', 'Packets were captured at 10 Gbit/s', 'most flows have a few KB']
      .concat(
        'CDF from packet traces',
        'sizes in bytes, converted from packets',
        'originally in KB',
        'CDF sizes',
      )
      .concat('MTU 1500', 'queue length in packets: 100', '30% of flows carry most MB')
      .map((prose): [string, string] => [prose, `# ${prose}\n${plain}`]),
    ['a byte-order mark', `\uFEFF${plain}`],
    ['UTF-16', Buffer.from(`\uFEFF${plain.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ])('is read with %s', (_, table) => {
    const lab = labWith(table)
    const { sizes, gapUs } = planWorkload(lab.events![0]!, lab).schedule
    expect(sizes!.toString()).toBe('1000,0,10000,0.5,1000000,1')
    // The load is one byte in each µs.
    expect(gapUs).toBe(5_500 / 2 + 505_000 / 2)
  })

  it.each([
    ['', 'web.txt:1: the table is empty'],
    ['6 1 0\n13 1 1', 'web.txt:1: three columns'],
    ['6,1,0\n13,1,1', 'web.txt:1: three columns'],
    ['# size (packets) cdf\n10 1', 'web.txt:1: the sizes count "packets"'],
    ['# size in packets of 1460 bytes\n10 1', 'web.txt:1: the sizes count "packets"'],
    ['10 pkts 1', 'web.txt:1: the sizes count "pkts"'],
    ['# size (1000 bytes) cdf\n10 1', 'web.txt:1: "1000 bytes" is not a unit'],
    ['# CDF, sizes in KB\n1 0\n100 1', 'web.txt:1: this may be a title'],
    ...['NaN 0', '#DIV/0!,0', 'size,cdf\nabout 5,0'].map(top => [`${top}\n10,1`, 'not a size and a share']),
    ['Mb,cdf\n10,1', 'web.txt:1: "Mb" may be bits or bytes'],
    ['size (x1000),cdf\n10,1', 'web.txt:1: "x1000" is not a unit'],
    ...['size (words) cdf', 'taille(Ko) cdf', '# size (K)', '# sizes are in K', 'size[1e3] cdf'].map(top => [
      `${top}\n10 1`,
      'is not a unit of size',
    ]),
    ['% size in KB\n10 0.5\n100 1', 'web.txt:1: this may be a title'],
    ['0.5 10\n1 100', 'web.txt:2: no size is above 1 byte'],
    ['# in units of 100 bytes\n10 1', 'web.txt:1: "100 bytes" is not a unit'],
    ['# sizes in KB\nbytes cdf\n10 1', 'web.txt:2: this says "bytes", but line 1 says "KB"'],
    ['# sizes in KB (1 KB = 1024 bytes)\n10 1', 'for 1,024, write KiB'],
    ['# KB against the share of flows\n10 1', 'web.txt:1: "KB" may be the unit'],
    ['size,cdf a,cdf b\n10,1,1', 'web.txt:1: the columns "cdf a" and "cdf b" both fit'],
    ['size count\n10 30\n20 100', 'web.txt:1: the column "count" is not cumulative'],
    ['10 0.2\n20 0.3\n30 0.5', 'These add up to the whole'],
    ['10 0.5\n20 100%', 'web.txt:1: 0.5 may be a fraction or a percentage'],
    ['5\n1000 0.5\n2000 1', "web.txt:1: a single number must be the table's mean"],
    ['500\t0%\n10.000\t100%', 'web.txt:2: the point in the size may separate thousands'],
    ...['"1,000",1', '1,000,1', '1,000 1', '1,000;1', '1,000, 1'].map(line => [
      line,
      'the comma in the size',
    ]),
    ['1 000 1', 'the blank in the size'],
    ['1000,0,5\n2000,1', 'web.txt:1: commas separate both'],
    ['1.000;0,5\n2.000;1', 'web.txt:1: the point in the size may separate thousands'],
    ['10 0.5\nmany 1', 'web.txt:2: not a size and a share'],
    ['-10 1', 'web.txt:1: not a size and a share'],
    ['size,cdf,unit\n1,0.5,KB\n2,1,', 'web.txt:3: column 3 has no unit here'],
    ['size,cdf,unit\n1,1,packets', 'web.txt:2: the sizes count "packets"'],
    ['size,cdf,unit\n1,1,words', 'web.txt:2: "words" is not a unit of size'],
    ['bytes,cdf,unit\n1,1,KB', 'web.txt:2: this says "KB", but'],
    ['size,cdf,unit\n1MB,1,KB', 'web.txt:2: this says "KB", but'],
    ['size,unit,cdf,mean,unit\n1,KB,1,9,MB', 'web.txt:1: the columns 2 and 5 both give units'],
    ['20 0.5\n10 1', 'web.txt:2: the sizes fall'],
    ['10 0.7\n20 0.3', 'web.txt:2: the shares fall'],
    ['10 0.3\n20 0.7\n\n', 'web.txt:2: the last share is 0.7'],
    ['10 0.5%\n20 1%', 'web.txt:2: the last share is 1'],
    ['1e13 1', 'web.txt:1: a flow has at most 1 TiB'],
    ['10 1\n'.repeat(4_097), 'web.txt:4097: a table has at most 4096 points'],
  ])('is refused at its line: %#', (table, message) => {
    expect(() => labWith(table)).toThrow(message)
  })

  it('shows its mean and its largest size in the results', async () => {
    const [report] = (
      await simulateLab(FEATURES, { ...labWith('# KB share\n1 0\n3 1\n9 1', 'web.txt count=2'), mode: 'sim' })
    ).flows
    expect(report!.sizes).toEqual({ file: 'web.txt', meanBytes: 2_000, maxBytes: 3_000 })
    expect(workloadLine(report!).text).toContain('sizes from web.txt: mean 2.0 kB, largest 3.0 kB')
  })

  it('knows binary units', () => {
    for (const unit of ['KiB', 'kibibytes'])
      expect(labWith(`size (${unit}),cdf\n2,1`).events![0]!.sizes).toEqual([[2_048, 1]])
  })

  it('must be a file, and only a lab file can name one', () => {
    expect(() => labWith(plain, 'other.txt')).toThrow(/^lab\.yaml:1:\d+: .*there is no file .*other\.txt/)
    expect(() => labWith(plain, '64KiB')).toThrow('for one size, write "size=64KiB"')
    const words = `flows a b sizes=${join(directory, 'web.txt')}`
    expect(() => readEvent(FEATURES, 'at 0s', words, labWith(plain))).toThrow(
      'only a lab file can name a table',
    )
  })
})

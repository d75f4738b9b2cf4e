import { describe, expect, it } from 'vitest'
import { marked, outlineOfNodes, played, sent, timelineOf } from '../../../test/support/timeline-entries.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { entryLines, headerLine, readEntry, readHeader } from './recording.ts'

const outline = outlineOfNodes(2, ['n1--n2'])
const stamp = { node: 'n1', us: 1 }
const ENTRIES: readonly TimelineEntry[] = [
  sent(0, { from: 1, to: 2 }),
  marked(0, 1, 'leads'),
  played(0, 'cut n1--n2 from=n1'),
  { type: 'gap', ...stamp, count: 1 },
  { type: 'counts', ...stamp, link: 'eth0', packets: 1, bytes: 1, lost: 0, queued: 0 },
  { type: 'plumbing', ...stamp, streams: [], more: 0, copied: {}, modules: [] },
  { type: 'finding', us: 1, text: 'fine', isProblem: false },
]

describe('timeline/recording', () => {
  it('reads what it wrote, also with a byte order mark and CRLF', () => {
    const lines = `\uFEFF${headerLine(outline)}${entryLines(ENTRIES)}`.replaceAll('\n', '\r\n').split('\n')
    expect(readHeader(lines[0]!)).toEqual(outline)
    expect(lines.slice(1, -1).map(readEntry)).toEqual(ENTRIES)
  })

  it('skips a line that is no entry, or has a field missing or wrong', () => {
    const damaged = ENTRIES.flatMap(entry =>
      Object.keys(entry).flatMap(name =>
        [undefined, null, [[]]].map(value => JSON.stringify({ ...entry, [name]: value })),
      ),
    )
    for (const line of ['', 'null', '[]', '{"type":', '{"type":"constructor"}', ...damaged])
      expect(readEntry(line), line).toBeNull()
  })

  it('drops the fields that it does not know', () => {
    const lines = ENTRIES.map(entry => JSON.stringify({ ...entry, causes: 7, constructor: [] }))
    expect(lines.map(readEntry)).toEqual(ENTRIES)
  })

  it('refuses another format, a later version and a damaged outline', () => {
    expect(() => readHeader('version: 1')).toThrow('not a recording')
    expect(() => readHeader(headerLine(outline).replace('"version":1', '"version":2'))).toThrow(
      'has version 2',
    )
    expect(() => readHeader(headerLine({ ...outline, nodes: [] }))).toThrow('damaged')
  })

  it('takes __proto__ as a name like any other', () => {
    const renamed = (line: string): string => line.replaceAll('"n1"', '"__proto__"')
    const entries = [marked(0, 1, 'leads', { role: ['n1', 'leader'] }), played(0, 'constructor n1')]
    const read = entries.map(entry => readEntry(renamed(entryLines([entry])))!)
    const { nodes } = timelineOf(read, readHeader(renamed(headerLine(outline)))).moment()
    expect(JSON.stringify(Object.entries(nodes)[0])).toMatch(
      /^\["__proto__".*"runs","roles":{"__proto__":"leader"}/,
    )
  })
})

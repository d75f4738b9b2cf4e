import { describe, expect, it } from 'vitest'
import { LineSplitter } from './lines.ts'

describe('base/text/lines', () => {
  it('lines are the same however the text comes', () => {
    const text = 'one\n\nzwei ö€\nthree'
    for (const chunks of [[text], [...text]]) {
      const splitter = new LineSplitter(7)
      expect(chunks.flatMap(chunk => splitter.lines(chunk))).toEqual(['one', '', 'zwei ö€'])
      expect(splitter.partialLine).toBe('three')
    }
  })

  it('a line beyond the limit comes in pieces, or is refused', () => {
    const splitter = new LineSplitter(4)
    const steps = ['123', '45', '6', '\nok\n'].map(chunk => [splitter.fragments(chunk), splitter.isMidLine])
    expect(steps).toEqual([
      [[], false],
      [['12345'], true],
      [[], true],
      [['6', 'ok'], false],
    ])
    expect(() => splitter.lines('12345')).toThrow('a line is longer than 4 characters')
  })
})

import { describe, expect, it } from 'vitest'
import { formatImage, parseImage, reasonField } from './image-file.ts'

const assignment = { id: 'a', values: {}, local: [], packages: [], onTrial: false, restart: 0 }
const withField = (field: Buffer): Buffer =>
  Buffer.concat([formatImage(assignment).subarray(0, -1_024), field])

describe('the failure in the file of an image', () => {
  it.each(['cut-off', 'other'] as const)('has the code %s', code => {
    const file = withField(reasonField('it failed', code))
    expect(parseImage(file)).toEqual({ assignment, reason: 'it failed', code })
    expect(file.length).toBe(formatImage(assignment).length)
  })

  it('keeps its code, and whole characters, if the reason is too long', () => {
    const file = withField(reasonField('é'.repeat(600), 'cut-off'))
    expect(parseImage(file)).toMatchObject({ reason: 'é'.repeat(511), code: 'cut-off' })
  })

  it.each(['it failed', 'x'.repeat(1_024)])('has no code if Putnext 0.3.0 wrote it (%#)', reason => {
    const file = withField(Buffer.from(reason.padEnd(1_024)))
    expect(parseImage(file)).toEqual({ assignment, reason, code: undefined })
  })

  it('is a cut-off if Putnext 0.3.0 wrote the words for that', () => {
    const reason = 'the node did not reach the centre within 70 s'
    expect(parseImage(withField(Buffer.from(reason.padEnd(1_024)))).code).toBe('cut-off')
  })
})

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { HeaderDecoder } from './header-decoder.ts'
import { encodeHeaders } from './header-encoder.ts'
import { Http2Fault } from './protocol.ts'

const of = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
const textOf = (fields: ReturnType<HeaderDecoder['decode']>): string =>
  fields!.map(([name, value]) => `${name}: ${value}`).join('\n')

describe('service/http2/headers', () => {
  it.each([
    [
      'C.3, plain',
      [
        '828684410f7777772e6578616d706c652e636f6d',
        '828684be58086e6f2d6361636865',
        '828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565',
      ],
    ],
    [
      'C.4, in the code of Huffman',
      [
        '828684418cf1e3c2e5f23a6ba0ab90f4ff',
        '828684be5886a8eb10649cbf',
        '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
      ],
    ],
  ])('RFC 7541 %s: three requests on a connection', (_, blocks) => {
    const decoder = new HeaderDecoder(16_384)
    expect(blocks.map(block => textOf(decoder.decode(of(block))))).toEqual([
      ':method: GET\n:scheme: http\n:path: /\n:authority: www.example.com',
      ':method: GET\n:scheme: http\n:path: /\n:authority: www.example.com\ncache-control: no-cache',
      ':method: GET\n:scheme: https\n:path: /index.html\n:authority: www.example.com\ncustom-key: custom-value',
    ])
  })

  it('what is written is read again', async () => {
    const text = fc.uint8Array({ maxLength: 300 }).map(bytes => Buffer.from(bytes).toString('latin1'))
    const fields = fc.array(
      fc.tuple(fc.oneof(fc.constantFrom(':path', ':status', 'x'), text), fc.oneof(fc.constant('200'), text)),
      {
        maxLength: 8,
      },
    )
    await fc.assert(
      fc.property(fields, given => {
        expect(new HeaderDecoder(1e6).decode(encodeHeaders(given))).toEqual(given)
      }),
    )
  })

  it.each([
    ['an index that nothing has', 'be'],
    ['index 0', '80'],
    ['a text that is cut off', '400161'],
    ['a number without end', 'ffffffffffff'],
    ['a table larger than ours', '3fe21f'],
    ['a table that changes late', '8220'],
    ['a code with the end of a text in it', '400084ffffffff'],
    ['a code that is filled with zeros', '40008100'],
    ['a code that is filled for a byte too long', '4000821fff'],
  ])('refuses %s', (_, block) => {
    expect(() => new HeaderDecoder(16_384).decode(of(block))).toThrow(Http2Fault)
  })

  it('forgets what its table has no room for', () => {
    const decoder = new HeaderDecoder(1e6)
    const long = (letter: string) =>
      Buffer.concat([of('4001'), Buffer.from(letter), of('7fd10f'), Buffer.alloc(2_128, letter)])
    decoder.decode(long('a'))
    expect(textOf(decoder.decode(of('be'))).slice(0, 5)).toBe('a: aa')
    decoder.decode(long('b'))
    expect(() => decoder.decode(of('bf'))).toThrow(Http2Fault)
  })

  it('whatever comes, it is read or refused', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), bytes => {
        try {
          new HeaderDecoder(16_384).decode(Buffer.from(bytes))
        } catch (error) {
          expect(error).toBeInstanceOf(Http2Fault)
        }
      }),
      { numRuns: 5_000 },
    )
  })
})

import { describe, expect, it } from 'vitest'
import { xdrInt, xdrString } from '../../../distributed/rpc/xdr/index.ts'
import { fromBase64, toBase64 } from './rpc-xdr.ts'

describe('cli/rpc-xdr', () => {
  it('a result with bytes behind it is taken, one that ends too early is not', () => {
    const bytes = Buffer.from(toBase64(xdrString(), 'five'), 'base64')
    expect(fromBase64(xdrString(), bytes.toString('base64'))).toBe('five')
    expect(fromBase64(xdrString(), Buffer.concat([bytes, Buffer.alloc(4)]).toString('base64'))).toBe('five')
    expect(() => fromBase64(xdrInt, Buffer.alloc(3).toString('base64'))).toThrow('result')
  })
})

import { describe, expect, it } from 'vitest'
import { compareVersions } from './claims.ts'
import { makeSignature } from './minisign.ts'
import { formatSecretKey, newSigningKey, parseSecretKey } from './secret-key.ts'
import { verifyContent } from './signed-files.ts'
import { parseVersions } from './versions.ts'

const key = newSigningKey()
const content = Buffer.from('export const a = 1\n')
const signature = makeSignature(content, key, `file:a.mjs\tsize:${content.length}\tversion:2`, true)
const verify = (text: string, bytes: Uint8Array = content, name = 'a.mjs') =>
  verifyContent(name, bytes, `${name}.minisig`, Buffer.from(text, 'latin1'), [key])

describe('trust/signatures: formats', () => {
  it('accepts a signature with either line end', () => {
    expect(verify(signature).claims.version).toBe('2')
    expect(verify(signature.replaceAll('\n', '\r\n')).claims.version).toBe('2')
  })

  it.each([
    ['is not a signature of minisign', () => verify('-----BEGIN PGP SIGNATURE-----')],
    ['has extra bytes', () => verify(`${signature}more`)],
    ['has extra bytes', () => verify(`${signature.trimEnd()}AAAA`)],
    ['its trusted comment does not fit', () => verify(signature.replace('version:2', 'version:3'))],
    ['is the signature of another file, a.mjs', () => verify(signature, content, 'b.mjs')],
    ['which is not trusted', () => verify(makeSignature(content, newSigningKey(), '', true))],
    ['its bytes do not fit', () => verify(signature, Buffer.from('export const a = 2\n'))],
    ['it is 1 B shorter', () => verify(signature, content.subarray(1))],
    ['it is 19 B longer', () => verify(signature, Buffer.concat([content, content]))],
  ])('refuses: %s', (message, action) => {
    expect(action).toThrow(message)
  })

  it('refuses a signature that is cut at any byte, or has any signed byte changed', () => {
    for (let at = 0; at < signature.length - 1; at++) {
      expect(() => verify(signature.slice(0, at)), `${at}`).toThrow('is truncated')
      const changed =
        signature.slice(0, at) + String.fromCharCode(signature.charCodeAt(at) ^ 1) + signature.slice(at + 1)
      if (at >= signature.indexOf('\n')) expect(() => verify(changed), `${at}`).toThrow()
    }
  })

  it('opens a secret key only with its password', () => {
    const file = parseSecretKey(
      formatSecretKey(key, 'pä55', { operations: 32_768, memoryBytes: 2 ** 24 }),
      'k',
    )
    expect(file.open('pä55').key.equals(key.key)).toBe(true)
    expect(() => file.open('pass')).toThrow('the password of k is wrong')
  })

  it('orders versions as Semantic Versioning §11 does', () => {
    const order = [
      undefined,
      '1.0.0-1',
      '1.0.0-a',
      '1.0.0-a.1',
      '1.0.0-a.b',
      '1.0.0-b.2',
      '1.0.0-b.11',
      '1',
      '1.2-rc',
      '1.2',
      '1.2.3.4.5',
      '1.10',
      '2',
    ]
    for (const [i, one] of order.entries())
      for (const [j, other] of order.entries())
        expect(compareVersions(one, other), `${one} ${other}`).toBe(Math.sign(i - j))
    expect(compareVersions('v1.0.0+build', '1')).toBe(0)
  })

  it('refuses a list of versions that is damaged, or of a later format', () => {
    expect(() => parseVersions('{"format": 1, "loaded": [null]}', 'v')).toThrow('is damaged')
    expect(() => parseVersions('{"format": 2}', 'v')).toThrow('a newer Putnext')
  })
})

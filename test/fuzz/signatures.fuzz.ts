import { createPrivateKey } from 'node:crypto'
import { compareVersions, parseClaims } from '../../src/distributed/trust/signatures/claims.ts'
import {
  formatPublicKey,
  makeSignature,
  parsePublicKey,
} from '../../src/distributed/trust/signatures/minisign.ts'
import { formatSecretKey, parseSecretKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { verifyContent } from '../../src/distributed/trust/signatures/signed-files.ts'
import { parseVersions } from '../../src/distributed/trust/signatures/versions.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import type { FuzzTarget } from './target.ts'

const der = Buffer.from(`302e020100300506032b657004220420${'07'.repeat(32)}`, 'hex')
const key = { id: Buffer.from('12345678'), key: createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }) }
const CONTENT = Buffer.from('export const a = 1')
const COMMENT = 'timestamp:1\tfile:a.mjs\tname:a\tversion:1.2.0-rc.1'

/** A target for a parser of text that may only fail with a StackError. */
const ofText = (name: string, seeds: string[], parse: (input: Buffer) => unknown): FuzzTarget => ({
  name,
  seeds: seeds.map(seed => Buffer.from(seed)),
  run(input) {
    try {
      parse(Buffer.from(input))
      return 'accepted'
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      return error.message.replace(/[0-9A-F]{16}/, '')
    }
  },
})

export const targets: readonly FuzzTarget[] = [
  ofText(
    'signature-file',
    [true, false].map(isPrehashed => makeSignature(CONTENT, key, COMMENT, isPrehashed)),
    input => {
      const { comment } = verifyContent('a.mjs', CONTENT, 'signature', input, [key])
      assert(comment === COMMENT || comment === '', 'only the signed comment is accepted')
    },
  ),
  ofText('signature-claims', [COMMENT], input => {
    const { version } = parseClaims(input.toString())
    assert(
      compareVersions(version, '1.2.0-rc.2') + compareVersions('1.2.0-rc.2', version) === 0,
      'versions have one order',
    )
  }),
  ofText('signature-public-key', [formatPublicKey(key)], input => parsePublicKey(input.toString(), 'key')),
  ofText('signature-secret-key', [formatSecretKey(key, null)], input => {
    const { hasPassword, open } = parseSecretKey(input.toString(), 'key')
    // A password may cost seconds.
    if (!hasPassword) assert(open('').key.equals(key.key), 'a changed key is refused')
  }),
  ofText(
    'signature-versions',
    ['{"format":1,"loaded":[{"name":"a","file":"a.mjs","version":"1","timestamp":1,"digest":"00"}]}'],
    input => parseVersions(input.toString(), 'versions'),
  ),
]

// @module-tag short
/** A node keeps its renewed certificate and the revocations for its next start, or says that it cannot. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readKeyHolder } from '../../src/distributed/trust/certificates/files.ts'
import { certifiedKeyOf, DAY_MS } from '../../src/distributed/trust/certificates/issue.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { checkNodeFiles } from '../../src/node/process/dry-run.ts'
import { toPem } from '../../src/stack/base/text/pem.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const base = { version: 1, name: 'n1', arena: { size: '8MiB' } }

it('one file with key and certificate is renewed, stays private, and keeps its other blocks', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-renewal-'))
  const ca = new TestAuthority(() => Date.now() - 1.1 * DAY_MS)
  const { root, certificate, key } = ca.config('n1')
  const file = join(directory, 'n1.pem')
  const others = root + toPem('DH PARAMETERS', Buffer.from('for another program'))
  writeFileSync(file, key + certificate + others, { mode: 0o600 })
  const { serial } = readKeyHolder(file).chain[0]!
  const signer = certifiedKeyOf(ca.authority)
  const services = { authority: { directory: '.', certificate: signer.chain, key: signer.key } }
  const trust = { root, certificate: 'n1.pem', key: './n1.pem' }
  const node = await Node.start(checkNodeConfig({ ...base, trust, services }), { directory })
  onTestFinished(async () => {
    await node.close()
    rmSync(directory, { recursive: true })
  })
  await until(() => readKeyHolder(file).chain[0]!.serial !== serial && existsSync(`${file}.revoked`))
  expect(statSync(file).mode & 0o77).toBe(0)
  expect(readFileSync(file, 'utf8')).toContain(others)
})

it('a dry run warns that PEM text cannot be renewed for good', async () => {
  const trust = { ...new TestAuthority().config('n1'), authority: '127.0.0.1' }
  expect(await checkNodeFiles(FEATURES, checkNodeConfig({ ...base, trust }), '.')).toEqual([
    expect.stringContaining('a restart forgets renewals'),
  ])
})

import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { TestAuthority } from '../../../../../test/support/trust.ts'
import { newKey } from '../../../../distributed/trust/certificates/keys.ts'
import { makeRequest } from '../../../../distributed/trust/certificates/request.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-ca-'))
const at = (file: string): string => join(directory, file)
const run = (line: string) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', directory), {
    env: { PUTNEXT_STATE_DIR: at('state') },
  })
const issue = (words: string) => run(`ca issue ${words} --ca @/ca -o @`)
const shown = async (file: string) =>
  JSON.parse((await run(`ca show @/${file} --root @/root.crt --json`)).stdout).result

let fingerprint: string
beforeAll(async () => {
  fingerprint = JSON.parse((await run('ca init @/ca --json')).stdout).result.fingerprint
  renameSync(at('ca/root.key'), at('offline.key'))
  await issue('node n1 --for 10.0.0.1,n1.lab -g web --lifetime 2d')
})
afterAll(() => rmSync(directory, { recursive: true }))

describe('putnext ca', () => {
  it("issues without the root's key, and shows the chain up to the printed fingerprint", async () => {
    expect(await shown('n1.crt')).toMatchObject({
      isTrusted: true,
      certificates: [
        {
          dnsNames: ['n1', 'n1.lab'],
          addresses: ['10.0.0.1'],
          identity: { kind: 'node', name: 'n1', groups: ['web'] },
        },
        { isAuthority: true },
        { fingerprint },
      ],
    })
    for (const key of ['n1.key', 'ca/authority.key', 'offline.key'])
      expect(statSync(at(key)).mode & 0o777).toBe(0o600)
  })

  it('certifies the key of a request, but only for the names that were given', async () => {
    writeFileSync(at('web.der'), makeRequest(newKey(), 'web', ['web', 'bank']))
    expect((await run('ca show @/web.der')).stdout).toMatch('This is a request')
    expect((await issue('host web --request @/web.der')).stderr).toMatch('also asks for bank')
    expect((await shown('web.crt')).certificates[0].dnsNames).toEqual(['web'])
    expect(existsSync(at('web.key'))).toBe(false)
  })

  it('renews the authority under the same root', async () => {
    const before = readFileSync(at('ca/authority.crt'), 'utf8')
    expect((await run('ca init @/ca --renew --root-key @/offline.key')).stdout).toMatch(fingerprint)
    expect(readFileSync(at('ca/authority.crt'), 'utf8')).not.toBe(before)
    await issue('person alice')
    for (const file of ['alice.crt', 'n1.crt']) expect((await shown(file)).isTrusted).toBe(true)
  })

  it('shows a foreign chain and a revocation list', async () => {
    const other = new TestAuthority()
    const own = other.issue('n2')
    writeFileSync(at('n2.crt'), own.chain)
    writeFileSync(at('list.crl'), other.revoke(own))
    expect(await run('ca show @/n2.crt --root @/root.crt')).toMatchObject({
      code: 3,
      stdout: expect.stringMatching('Not trusted'),
    })
    expect(await run('ca show @/n2.crt')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching('Not checked'),
    })
    expect((await run('ca show @/list.crl')).stdout).toMatch(/withdraws\s1\scertificate/)
  })

  it.each([
    ['ca init @/ca', 'root.crt exists'],
    ['ca init @/ca --renew', "the root's key is not at"],
    ['ca issue node n1 --ca @/ca -o @', 'n1.crt exists'],
    ['ca issue node authority --ca @/ca -o @/ca --force', 'is the file of a CA'],
    ['ca issue person ../x --ca @/ca -o @', 'cannot be a name'],
    ['ca issue node n3 --for 10.0.0.0/8 --ca @/ca -o @', 'neither a DNS name nor an address'],
    ['ca issue robot r2 --ca @/ca', 'not a kind of certificate holder'],
    ['ca issue node n3 --ca @/none', 'there is no CA in'],
    ['ca issue person bob --lab none', 'there is no lab none'],
    ['ca show @/n1.key', 'holds a private key, but no certificate'],
    ['ca show @/none.crt', 'there is no file'],
  ])('refuses %s', async (line, message) => {
    const { code, stderr } = await run(line)
    expect([code > 0, stderr]).toEqual([true, expect.stringContaining(message)])
  })
})

/** etcdctl manages users and uses their permissions, on our store and on a real etcd, with the same results. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { openBackup } from '../../../src/features/store/backup/backup.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../../support/until.ts'
import { lacking } from '../tcp/site.ts'
import { complaintOf } from './etcdctl.ts'
import { Loopback } from './loopback.ts'

/** `A:` and `R:` stand for the logins of alice and root; text after `<<` is stdin, with `|` for line ends. */
const SCRIPTS = {
  'users and roles': `
    auth enable
    user add root:top
    user add root --no-password
    user add alice:secret
    user add robot --no-password
    role add shop
    role add shop
    user grant-role alice nothing
    user grant-role alice shop
    user revoke-role robot shop
    role grant-permission shop readwrite stock/ --prefix
    role grant-permission shop read price/a price/m
    role grant-permission shop read price/m price/z
    role grant-permission shop read inbox
    role grant-permission shop write inbox
    role revoke-permission shop nothing
    role get shop
    user get alice --detail
    user list
    role list
    put price/b 5
    auth enable`,
  keys: `
    get price/b
    get price/b --user alice:wrong
    get price/b --user stranger:secret
    A: put stock/a 1
    A: get price/b price/y
    A: get price/ --prefix
    A: put price/b 0
    A: put inbox hello
    A: put inbox again --prev-kv
    A: del stock/ --from-key
    A: txn << value("inbox") = "hello"||put stock/a 2|||
    A: txn << value("price/b") = "5"||put stock/a 2||put other 1||
    A: txn << value("price/b") = "5"||get stock/a|||
    A: watch other
    A: lock door echo inside
    A: lock stock/door echo inside`,
  administration: `
    A: user list
    A: user get alice
    A: role get shop
    A: user grant-role alice root
    R: user delete root
    R: user revoke-role root root
    R: role delete shop
    A: get stock/a
    R: user passwd alice --interactive=false << new|
    A: get stock/a
    R: auth disable
    user get alice
    get stock/a`,
}
const LOGINS: Readonly<Record<string, string>> = { 'A:': '--user=alice:secret', 'R:': '--user=root:top' }

function etcdctl(endpoint: string, line: string): Promise<string> {
  const [command, input = ''] = line.split(' << ') as [string, string?]
  const args = ['--endpoints', endpoint, '--dial-timeout=30s', '--command-timeout=30s']
  return new Promise(resolve => {
    const words = command.split(' ').map(word => LOGINS[word] ?? word)
    const child = execFile('etcdctl', [...args, ...words], { timeout: HANG_MS }, (error, stdout, stderr) => {
      const text = [stdout, ...stderr.split('\n').map(complaintOf), `exit ${error?.code ?? 0}`].join('\n')
      resolve(text.replaceAll(endpoint, 'ENDPOINT'))
    })
    child.stdin!.on('error', () => {}).end(input.replaceAll('|', '\n'))
  })
}

const reason = lacking('etcd', 'etcdctl')

describe.skipIf(reason !== '')(titleWithSkipReason('interop/etcd/auth', reason), () => {
  let site: Loopback
  let endpoints: string[]
  beforeAll(async () => {
    // The cheapest hash, since etcd checks a password for each command.
    vi.stubEnv('ETCD_BCRYPT_COST', '4')
    site = new Loopback()
    endpoints = [await site.start(), await site.startEtcd()]
  })
  afterAll(() => site.close())

  it.each(Object.entries(SCRIPTS))('%s', async (_, script) => {
    // The comparison means little if a script fails early on both sides.
    let last = ''
    for (const line of script.trim().split(/\n */)) {
      const [ours, theirs] = await Promise.all(endpoints.map(endpoint => etcdctl(endpoint, line)))
      expect.soft(ours, line).toBe(theirs)
      last = ours!
    }
    expect(last).toMatch(/exit 0$/)
  })

  it('JSON: a token goes into the header Authorization', async () => {
    const answers = endpoints.map(async endpoint => {
      const post = async (path: string, body: object, headers = {}) => {
        const response = await fetch(`http://${endpoint}/v3/${path}`, {
          ...{ method: 'POST', headers },
          body: JSON.stringify(body),
        })
        return {
          status: response.status,
          ...((await response.json()) as { token?: string; message?: string }),
        }
      }
      await post('auth/enable', {})
      const { token } = await post('auth/authenticate', { name: 'root', password: 'top' })
      const read = async (authorization: string) => {
        const { status, message } = await post('kv/range', { key: btoa('inbox') }, { authorization })
        return [status, message]
      }
      return [await read(token!), await read('forged.1')]
    })
    const [ours, theirs] = await Promise.all(answers)
    expect(ours).toEqual(theirs)
    expect(ours![0]).toEqual([200, undefined])
  })

  it("kv load finds the users in our snapshot, and notices those in etcd's", async () => {
    const found = endpoints.map(async (endpoint, i) => {
      const file = join(site.folder, `snapshot${i}`)
      expect(await etcdctl(endpoint, `R: snapshot save ${file}`)).toMatch(/exit 0$/)
      expect(await etcdctl(endpoint, `snapshot status ${file}`)).toMatch(/exit 0$/)
      const backup = await openBackup(file)
      await backup.close()
      return [backup.people, backup.hasEtcdUsers]
    })
    expect(await Promise.all(found)).toEqual([
      [site.store.people.saved.records, false],
      [null, true],
    ])
  })
})

/** A node's authority on the kernel's sockets, with certbot, curl, openssl and dnsmasq. */
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { writeAuthority } from '../../../src/distributed/trust/certificates/authority-files.ts'
import { identityOf, parseCertificates } from '../../../src/distributed/trust/certificates/certificate.ts'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import type { NodeConfigInput } from '../../../src/node/config/schema.ts'
import { findTexts } from '../../../src/node/dns/queries.ts'
import { machineSockets } from '../../../src/node/network/machine-sockets.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { freePort } from '../../support/free-port.ts'
import { TestAuthority } from '../../support/trust.ts'
import { until } from '../../support/until.ts'

const absent = ['certbot', 'curl', 'openssl', 'dnsmasq'].find(
  tool => spawnSync('sh', ['-c', `command -v ${tool}`]).status !== 0,
)
const lacks = absent !== undefined ? `no ${absent}` : missing('root')
const NAME_SERVER = '127.0.0.153'

describe.skipIf(lacks !== '')(titleWithSkipReason('services.authority', lacks), () => {
  let directory: string
  let node: Node
  let url: string
  let httpPort: number
  let dnsmasq: ChildProcess | undefined

  /** Runs a shell command. The authority is in this process, so the wait must not block. */
  const run = (command: string): Promise<{ isOk: boolean; text: string }> =>
    new Promise(resolve => {
      const env = { PATH: process.env['PATH'], REQUESTS_CA_BUNDLE: join(directory, 'root.crt') }
      execFile('sh', ['-c', command], { cwd: directory, env }, (error, out, err) =>
        resolve({ isOk: error === null, text: out + err }),
      )
    })

  async function certbot(words: string, config = 'etc'): Promise<void> {
    const { isOk, text } = await run(
      `certbot ${words} --server ${url}/acme/directory -n --config-dir ${config} --work-dir work --logs-dir logs`,
    )
    expect(isOk, text).toBe(true)
  }

  const register = '--agree-tos -m admin@lab.test --no-eff-email'
  const certificateIn = (path: string) => parseCertificates(readFileSync(join(directory, path), 'utf8'))[0]!

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-authority-'))
    const ca = new TestAuthority()
    writeAuthority(join(directory, 'ca'), { roots: ca.root.chain, authority: ca.authority })
    const port = await freePort()
    httpPort = await freePort()
    url = `https://127.0.0.1:${port}`
    const authority = {
      directory: 'ca',
      kernel: true,
      port,
      httpPort,
      names: ['localhost', '*.lab.test'],
      nameServers: [NAME_SERVER],
    }
    const trust = ca.files(directory, 'ca', { names: ['127.0.0.1'] })
    const input = { version: 1, name: 'ca', control: false, trust, services: { authority } }
    node = await Node.start(checkNodeConfig(input as unknown as NodeConfigInput), { directory })
  })

  afterAll(async () => {
    dnsmasq?.kill()
    await node.close()
    rmSync(directory, { recursive: true, force: true })
  })

  it('certbot gets, renews and revokes a certificate by http-01; openssl checks it against the list', async () => {
    const live = 'etc/live/localhost'
    const verify = `curl -sS --cacert root.crt ${url}/crl | openssl crl -inform der > list.pem && openssl verify -crl_check -CRLfile list.pem -CAfile root.crt -untrusted ${live}/chain.pem ${live}/cert.pem`
    await certbot(`certonly --standalone --http-01-port ${httpPort} -d localhost ${register}`)
    const first = certificateIn(`${live}/cert.pem`)
    expect(identityOf(first)).toMatchObject({ kind: 'host', name: 'localhost' })
    await certbot('renew --force-renewal --no-random-sleep-on-renew')
    expect(certificateIn(`${live}/cert.pem`).serial).not.toBe(first.serial)
    expect((await run(verify)).text).toBe(`${live}/cert.pem: OK\n`)
    await certbot('revoke --cert-name localhost --reason keycompromise --no-delete-after-revoke')
    expect((await run(verify)).text).toContain('certificate revoked')
  })

  it('certbot gets a wildcard by dns-01', async () => {
    // The hook hands the text to this test, and waits until a name server has it.
    const hook =
      'echo $CERTBOT_VALIDATION > new && mv new text && timeout 60 sh -c "until test -e served; do sleep 0.1; done"'
    writeFileSync(join(directory, 'hook'), `#!/bin/sh\n${hook}\n`, { mode: 0o755 })
    const done = certbot(
      `certonly --manual --preferred-challenges dns --manual-auth-hook ./hook -d '*.lab.test' ${register}`,
    )
    const { text } = await run('timeout 60 sh -c "until cat text 2>/dev/null; do sleep 0.1; done"')
    const name = '_acme-challenge.lab.test'
    const options = [
      '-k',
      '-C',
      '/dev/null',
      '--no-resolv',
      '--no-hosts',
      '--pid-file=',
      '--bind-interfaces',
      `--listen-address=${NAME_SERVER}`,
    ]
    dnsmasq = spawn(
      'dnsmasq',
      [...options, `--txt-record=${name},${text.trim()}`, `--txt-record=${name},other`],
      { stdio: 'ignore' },
    )
    const sockets = machineSockets(node.runtime)
    await until(async () => (await findTexts(sockets, [NAME_SERVER], name)) !== null)
    writeFileSync(join(directory, 'served'), '')
    await done
    expect(certificateIn('etc/live/lab.test/cert.pem').dnsNames).toEqual(['*.lab.test'])
  })

  it("certbot gets a node's certificate with a code as its External Account Binding", async () => {
    const { eabKid, eabHmacKey } = await node.authority!.makeCode(
      { name: 'n7', groups: ['web'], names: [] },
      'test',
    )
    await certbot(
      `certonly --webroot -w . -d n7 --key-type rsa --eab-kid ${eabKid} --eab-hmac-key=${eabHmacKey} ${register}`,
      'n7',
    )
    expect(identityOf(certificateIn('n7/live/n7/cert.pem'))).toMatchObject({
      kind: 'node',
      name: 'n7',
      groups: ['web'],
    })
  })
})

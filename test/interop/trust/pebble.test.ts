/** Our ACME client with Pebble, the test server of Let's Encrypt, on the loopback. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { createPublicKey } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { newKey } from '../../../src/distributed/trust/certificates/keys.ts'
import { makeRequest } from '../../../src/distributed/trust/certificates/request.ts'
import {
  AcmeClient,
  type AcmeClientAccount,
} from '../../../src/features/trust/service/authority/client/acme-client.ts'
import { anonymousTrust } from '../../../src/features/trust/service/authority/client/client-trust.ts'
import { machineSockets } from '../../../src/node/network/machine-sockets.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { untilPasses } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { seededBytes } from '../../support/seed.ts'
import { TestAuthority } from '../../support/trust.ts'

const lacks = spawnSync('sh', ['-c', 'command -v pebble']).status === 0 ? '' : 'pebble is not installed'
const SECRET = seededBytes(32)
const NAMES = ['n1.lab.test', '10.77.1.2']

describe.skipIf(lacks !== '')(titleWithSkipReason('the ACME client with Pebble', lacks), () => {
  let directory: string
  let pebble: ChildProcess
  let host: ReturnType<typeof machineSockets>
  let client: AcmeClient

  const register = (key: Uint8Array): Promise<AcmeClientAccount> =>
    client.openAccount('/dir', { key, header: { kid: 'n1' } }, { termsOfServiceAgreed: true })

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-pebble-'))
    const ca = new TestAuthority()
    const { certificate, key } = ca.files(directory, 'pebble', { names: ['127.0.0.1'] })
    const listenAddress = `127.0.0.1:${await freePort()}`
    const config = {
      listenAddress,
      certificate,
      privateKey: key,
      externalAccountBindingRequired: true,
      externalAccountMACKeys: { n1: SECRET.toString('base64url') },
    }
    writeFileSync(join(directory, 'pebble.json'), JSON.stringify({ pebble: config }))
    // Pebble accepts each challenge without connecting anywhere, and refuses no nonce at random.
    const env = { PEBBLE_VA_ALWAYS_VALID: '1', PEBBLE_VA_NOSLEEP: '1', PEBBLE_WFE_NONCEREJECT: '0' }
    pebble = spawn('pebble', ['-strict', '-config', join(directory, 'pebble.json')], {
      env: { PATH: process.env['PATH'], ...env },
      stdio: 'ignore',
    })
    host = machineSockets()
    client = new AcmeClient(
      host,
      new URL(`https://${listenAddress}`),
      anonymousTrust(host, ca.credentials(null)),
    )
    await untilPasses(() => client.get('/dir'))
  })

  afterAll(async () => {
    if (pebble.kill()) await once(pebble, 'exit')
    await host[Symbol.asyncDispose]()
    rmSync(directory, { recursive: true, force: true })
  })

  it('RFC 8555 §7.3.4, §7.4: gets a certificate for a name and an address with a bound account', async () => {
    const account = await register(SECRET)
    const read = async (url: string) => JSON.parse(String((await account.post(url)).body))
    const order = await client.placeOrder(account, NAMES)
    const key = newKey()
    const request = makeRequest(key, NAMES[0]!, NAMES)
    await expect(client.finalize(account, order, request)).rejects.toThrow(/not ready/)

    for (const url of order.authorizations) await account.post((await read(url)).challenges[0].url, {})
    await untilPasses(async () => expect((await read(order.url)).status).toBe('ready'))
    const [own, issuer] = await client.finalize(account, order, request)
    expect(own!.publicKey.equals(createPublicKey(key))).toBe(true)
    expect([...own!.dnsNames, ...own!.addresses]).toEqual(NAMES)
    expect(issuer!.subject.text).toMatch(/Pebble Intermediate/)
  })

  it("reports Pebble's reason for refusing a binding with a wrong key", async () => {
    await expect(register(seededBytes(32))).rejects.toMatchObject({
      code: 'ERR_ACCESS',
      message: expect.stringMatching(/external account binding/i),
    })
  })
})

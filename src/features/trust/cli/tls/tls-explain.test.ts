// @module-tag long
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer as createPlainServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import tls, { createServer, type TlsOptions } from 'node:tls'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { TestAuthority } from '../../../../../test/support/trust.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { FEATURES } from '../../../../entry/features.ts'
import { parseLab } from '../../../../entry/lab.ts'
import { runInForeground } from '../../../../lab/inproc/inproc-foreground.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-tls-'))
afterAll(() => rmSync(directory, { recursive: true }))
const ca = new TestAuthority()
const alice = ca.files(directory, 'person:alice')
const AS_ALICE = `--cert ${alice.certificate} --key ${alice.key}`
const env = { PUTNEXT_STATE_DIR: directory }
const run = (line: string) => runLine({ commands: COMMANDS, groups: GROUPS }, line, { env })

async function explain(words: string) {
  const { code, stdout } = await run(`tls explain ${words} --timeout 1m --json`)
  const { result, error } = JSON.parse(stdout)
  return { code, error, ...result }
}

async function listening(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port} --root ${alice.root}`
}

function nodesOwnServer(options: TlsOptions = {}): Promise<string> {
  const { key, chain } = ca.issue('n1', { names: ['127.0.0.1'] })
  const all = { key, cert: chain, ca: ca.roots, requestCert: true, ...options }
  return listening(createServer(all, socket => socket.on('error', () => {}).resume()))
}

describe('putnext tls explain', () => {
  it.each(['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'])(
    'opens the encrypted handshake of %s',
    async cipher => {
      const told = await explain(
        `${await nodesOwnServer({ ciphers: cipher, ecdhCurve: 'P-521' })} ${AS_ALICE} --name n1`,
      )
      expect(told).toMatchObject({
        code: 0,
        isTrusted: true,
        agreed: { cipher, group: 'P-521' },
        server: { name: 'n1' },
        client: { name: 'alice' },
        eavesdropper: {
          readable: [expect.stringMatching('"n1"')],
          hidden: ["the server's certificate", "the client's certificate"],
        },
      })
      const hellos = 'ClientHello ServerHello ClientHello ServerHello'
      const proof = '(Compressed)?Certificate CertificateVerify Finished'
      expect(told.steps.map(({ message }: { message: string }) => message).join(' ')).toMatch(
        new RegExp(`${hellos} EncryptedExtensions CertificateRequest ${proof} ${proof}`),
      )
    },
  )

  it.for(['zlib', 'brotli', 'zstd'])(
    "reads the client's certificate if %s compresses it",
    async (name, { skip }) => {
      const { getCertificateCompressionAlgorithms } = tls as {
        getCertificateCompressionAlgorithms?: () => string[]
      }
      if (!getCertificateCompressionAlgorithms?.().includes(name)) skip(`this Node's TLS has no ${name}`)
      const server = await nodesOwnServer({ certificateCompression: [name] } as TlsOptions)
      const { steps, ...told } = await explain(`${server} ${AS_ALICE}`)
      expect(told).toMatchObject({
        code: 0,
        isTrusted: true,
        server: { name: 'n1' },
        client: { name: 'alice' },
      })
      const text = expect.stringContaining(`compressed with ${name}`)
      expect(
        steps.filter(({ message }: { message: string }) => message === 'CompressedCertificate'),
      ).toMatchObject([{ from: 'client', text }])
    },
  )

  it('finds both certificates in the bytes of TLS 1.2', async () => {
    const { code, eavesdropper } = await explain(
      `${await nodesOwnServer({ maxVersion: 'TLSv1.2' })} ${AS_ALICE}`,
    )
    expect([code, eavesdropper.readable]).toEqual([
      0,
      ["the server's certificate", "the client's certificate"],
    ])
  })

  it('reports a refusal by either side, and a server without TLS', async () => {
    const server = await nodesOwnServer()
    expect(await explain(server)).toMatchObject({ code: 3, refusal: 'a certificate is required' })
    expect(await explain(`${server} ${AS_ALICE} --name n2`)).toMatchObject({ code: 3, fault: 'wrong-name' })
    expect((await run(`ca show ${server} --timeout 1m`)).stdout).toMatch('1. The node "n1"')
    const plain = await listening(
      createPlainServer(socket =>
        socket
          .on('error', () => {})
          .resume()
          .end('220 hello\r\n'),
      ),
    )
    expect((await explain(plain)).error.message).toMatch('does not speak TLS: it answers "220 hello"')
    expect((await explain(`${plain} --rpc`)).error.message).toMatch("does not answer RPC's probe")
  })

  it("goes through a node of a lab, with a certificate of the lab's authority", async () => {
    const text =
      'version: 1\nname: shop\nmode: inproc\ntrust: true\nnodes: { a: , b: { services: [echo, rpcbind] } }\nlinks: [a -- b]'
    const end = new AbortController()
    await new Promise<void>((resolve, reject) => {
      const say = (line: string): void => void (line.includes('is up') && resolve())
      const ended = runInForeground(FEATURES, parseLab('shop.yaml', text), {
        say,
        signal: end.signal,
        state: directory,
      })
      ended.catch(reject)
      onTestFinished(async () => {
        end.abort()
        await ended
      })
    })
    const files = join(directory, 'out')
    await run(`ca issue person bob --lab shop -o ${files}`)
    for (const location of ['b:7', 'b.shop:111 --rpc'])
      expect(
        await explain(`${location} --node shop/a --cert ${files}/bob.crt --key ${files}/bob.key`),
      ).toMatchObject({
        code: 0,
        isTrusted: true,
        server: { kind: 'node', name: 'b' },
        client: { name: 'bob' },
      })
  })
})

/** Programs that we did not write trust mocks, and keep the roots that they had. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import http, { type RequestListener } from 'node:http'
import https from 'node:https'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { type GuestNetwork, startNetwork } from '../../src/entry/gateway.ts'
import { makeMockIssuer } from '../../src/features/trust/mock-issuer.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ROOT } from '../project/tree.ts'
import { describeOutside, PUTNEXT, programsMissing, SERVER } from '../support/gateway/outside.ts'

const SYSTEM = '/etc/ssl/certs/ca-certificates.crt'
const BODY = 'v1.0.0-trusted\n'
/** Answers for git, and for Go's proxy of modules. */
const BODIES = {
  '/HEAD': '',
  '/info/refs': `${'1'.repeat(40)}\trefs/heads/trusted\n`,
  '.info': '{"Version":"v1.0.0-trusted"}',
  '.mod': 'module example.org/m',
}
const answer: RequestListener = ({ url }, response) =>
  response.end(Object.entries(BODIES).find(([part]) => url!.includes(part))?.[1] ?? BODY)
const JAVA = `class Get { public static void main(String[] a) throws Exception {
  new java.net.URL(a[0]).openStream().transferTo(System.out); } }`

/** For each case: the programs that it needs, and a command that fetches `$URL`. */
const WITH_SYSTEM_ROOTS = {
  'curl without variables': ['curl', 'env -i curl -sS $URL'],
  wget: ['wget', 'wget -qO- $URL'],
  apt: ['apt-get', '/usr/lib/apt/apt-helper download-file $URL/a $$.txt && cat $$.txt'],
  git: ['git', 'git ls-remote $URL'],
  go: ['go', 'GOPROXY=$URL GONOSUMDB=* go list -m -retracted -versions example.org/m'],
  'another user': ['curl', 'setpriv --reuid 41234 --regid 41234 --clear-groups curl -sS $URL'],
} as const

describeOutside('trust in mocks', ['curl', 'git', 'openssl'], outside => {
  const [known, company] = [makeMockIssuer(), makeMockIssuer()]
  const real = https.createServer(answer)
  const serveAs = (issuer: typeof known): void => {
    const { key, chain } = issuer.issue(SERVER.name)
    real.setSecureContext({ key, cert: chain })
  }
  const connect = ({ name }: { name: string | null }) =>
    name === SERVER.name ? ('pass' as const) : http.createServer(answer)
  let network: GuestNetwork
  const inFolder = (name: string): string => `${outside.folder}/${name}`

  /** Runs the command for a mock and for the real server. */
  async function expectTrusted(command: string, more: NodeJS.ProcessEnv = {}): Promise<void> {
    for (const host of ['api.example', SERVER.name]) {
      const env = { PATH: process.env['PATH'], HOME: outside.folder, URL: `https://${host}`, ...more }
      const { stdout, stderr } = await network.run('sh', ['-fc', command], { env, cwd: outside.folder })
      expect(stdout, `${host}: ${stderr}`).toContain('trusted')
    }
  }

  beforeAll(async () => {
    writeFileSync(inFolder('system.pem'), known.certificate)
    writeFileSync(inFolder('company.pem'), company.certificate)
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'roots', '/etc/ssl/certs'])
    cpSync(inFolder('system.pem'), SYSTEM)
    cpSync(`${ROOT}/docs/examples/exec`, outside.folder, { recursive: true })
    writeFileSync(
      inFolder('mock.mjs'),
      `import { createServer } from 'node:http'
      export const connect = () => createServer((_, response) => response.end('trusted'))`,
    )
    await once(real.listen(443), 'listening')
    network = await startNetwork({ connect })
  })
  afterAll(async () => {
    real.close()
    await network.close()
    expect(readFileSync(SYSTEM, 'utf8')).toBe(known.certificate)
  })

  for (const [name, [program, command]] of Object.entries(WITH_SYSTEM_ROOTS))
    it.skipIf(programsMissing(program))(titleWithSkipReason(name, programsMissing(program)), async () => {
      serveAs(known)
      await expectTrusted(command)
    })

  it('keeps the file of roots read-only, and leaves it alone without connect', async () => {
    expect((await network.run('sh', ['-c', `echo >> ${SYSTEM}`])).stderr).toContain('Read-only')
    await using plain = await startNetwork()
    expect((await plain.run('cat', [SYSTEM])).stdout).toBe(known.certificate)
  })

  it('keeps the roots of a folder, and of a relative path whose key it does not copy', async () => {
    serveAs(company)
    mkdirSync(inFolder('hashed'))
    cpSync(inFolder('company.pem'), inFolder('hashed/company.pem'))
    execFileSync('openssl', ['rehash', inFolder('hashed')])
    await expectTrusted('curl -sS $URL', { SSL_CERT_DIR: inFolder('hashed') })
    await expectTrusted('curl -sS --cacert $REQUESTS_CA_BUNDLE $URL', { REQUESTS_CA_BUNDLE: 'hashed' })
    writeFileSync(inFolder('both.pem'), `${company.issue('a').key}\n${company.certificate}`)
    await expectTrusted('! grep -q KEY $CURL_CA_BUNDLE && curl -sS $URL', { CURL_CA_BUNDLE: 'both.pem' })
  })

  it("keeps the root that pip's settings name", async () => {
    serveAs(company)
    writeFileSync(inFolder('pip.ini'), '[global]\r\ncert = ~/company.pem\r\n')
    await expectTrusted('curl -sS --cacert $REQUESTS_CA_BUNDLE $URL', { PIP_CONFIG_FILE: 'pip.ini' })
  })

  it("keeps the root that git's settings name for one server", async () => {
    serveAs(company)
    writeFileSync(inFolder('.gitconfig'), `[http "https://${SERVER.name}"]\nsslCAInfo = ~/company.pem\n`)
    writeFileSync(inFolder('pass.mjs'), `export const connect = () => 'pass'`)
    const script = `git ls-remote https://${SERVER.name}; grep -c BEGIN company.pem`
    const result = await outside.putnext('exec', '--connect', './pass.mjs', '--', 'sh', '-c', script)
    expect(result.stdout, result.stderr).toMatch(/trusted\n2\n/)
  })

  const RECIPES = {
    java: [['javac', 'keytool'], 'java -XX:TieredStopAtLevel=1 Get.java'],
    chromium: [['chromium', 'certutil'], 'chromium --headless --disable-gpu --dump-dom'],
  } as const
  for (const [name, [programs, command]] of Object.entries(RECIPES)) {
    const reason = programsMissing(...programs)
    it.skipIf(reason)(titleWithSkipReason(`the recipe for ${name}`, reason), async () => {
      writeFileSync(inFolder('Get.java'), JAVA)
      const words = ['sh', `with-${name}.sh`, ...command.split(' '), 'https://api.example/']
      const result = await outside.putnext('exec', '--connect', './mock.mjs', '--', ...words)
      expect(result.stdout, result.stderr).toMatch(/(^|>)trusted/)
      expect(existsSync(inFolder('.pki'))).toBe(false)
    })
  }

  it('the example prints requests without their credentials', async () => {
    serveAs(company)
    const seen = once(real, 'request')
    onTestFinished(() => real.closeAllConnections())
    const curl = ['curl', '-sS', '-u', 'a:secret', '-d', 'secret', `https://${SERVER.name}/cart?key=secret`]
    const exec = [...PUTNEXT, 'exec', '--connect', './log-requests.mjs', '--', ...curl]
    expect(await outside.runAsUser('NODE_EXTRA_CA_CERTS=company.pem', ...exec)).toEqual({
      code: 0,
      stdout: BODY,
      stderr: `POST ${SERVER.name}/cart 200\n`,
    })
    expect((await seen)[0]).toMatchObject({
      url: '/cart?key=secret',
      headers: { authorization: expect.stringMatching(/^Basic/) },
    })
  })
})
